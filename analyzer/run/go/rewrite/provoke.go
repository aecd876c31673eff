// Instrumentation that only a search for failures (--provoke) uses.
//
// It adds preemption points before operations that are not recorded, such as atomic ones. It also wraps comparisons of
// times, so that the analyzer can tell whether an injected delay made a deadline pass.

package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"strings"
)

func (in *instrumenter) provocationPoints(node ast.Node) {
	switch n := node.(type) {
	case *ast.BinaryExpr:
		if isOrdering(n.Op) && in.pkg.Info.Types[n].Value == nil && (in.measuresTime(n.X) || in.measuresTime(n.Y)) {
			in.comparison(n)
		}
	case *ast.CallExpr:
		name := ""
		if f, ok := in.callee(n).(*types.Func); ok {
			name = f.FullName()
		}
		if listed("(time.Time).After (time.Time).Before", name) {
			in.comparison(n)
		} else if listed("context.WithTimeout context.WithDeadline context.WithTimeoutCause context.WithDeadlineCause", name) && !in.isDeferred() {
			in.Wrap(n, in.Site(n.Pos())+".Deadline(", ")")
		}
		if in.pkg.Simulated {
			in.preemptionPoint(n, name)
		}
	}
}

func isOrdering(op token.Token) bool {
	return op == token.LSS || op == token.GTR || op == token.LEQ || op == token.GEQ
}

// measuresTime reports whether an expression is a duration that varies, or calls a method of a time or a duration.
func (in *instrumenter) measuresTime(e ast.Expr) bool {
	isTime := func(e ast.Expr) bool {
		t := in.pkg.Info.Types[e]
		return t.Type != nil && t.Value == nil && t.IsValue() && listed("time.Time time.Duration", t.Type.String())
	}
	found := false
	ast.Inspect(e, func(node ast.Node) bool {
		if part, ok := node.(ast.Expr); ok && isTime(part) {
			found = true
		}
		_, isFunction := node.(*ast.FuncLit)
		return !isFunction
	})
	return found
}

// comparison records the result of e, unless that is discarded or has a boolean type of the user's.
func (in *instrumenter) comparison(e ast.Expr) {
	if _, isPlain := in.pkg.Info.TypeOf(e).(*types.Basic); isPlain && !in.isDeferred() {
		in.Wrap(e, "_ps.Compared("+in.Site(e.Pos())+", ", ")")
	}
}

// isDeferred reports whether the current node is the call of a defer or go statement.
func (in *instrumenter) isDeferred() bool {
	switch in.stack[len(in.stack)-1].(type) {
	case *ast.DeferStmt, *ast.GoStmt:
		return true
	}
	return false
}

func isUnrecordedSync(function string) bool {
	return strings.HasPrefix(function, "sync/atomic.") || strings.HasPrefix(function, "(*sync/atomic.") ||
		strings.HasPrefix(function, "(*sync.Map).") || function == "(context.Context).Err"
}

// operandPoint starts a call that wraps an operand of an operation.
func (in *instrumenter) operandPoint(pos token.Pos, kind, operation string) string {
	if in.isDependency {
		return fmt.Sprintf(" _ps.DependencyOperand(%s, %q, ", in.namedSite(pos, operation), kind)
	}
	return "_ps.Shared(" + in.namedSite(pos, operation) + ", "
}

// resultPoint starts a call that wraps an argument of an operation, which another one has produced.
func (in *instrumenter) resultPoint(pos token.Pos, operation string) string {
	if in.isDependency {
		return " _ps.DependencyResult(" + in.namedSite(pos, operation) + ", "
	}
	return "_ps.SharedResult(" + in.namedSite(pos, operation) + ", "
}

// preemptionPoint adds a point before a call that synchronizes and is not recorded: an atomic operation, a use of a
// sync.Map or a context, and in a dependency, a use of a lock too.
func (in *instrumenter) preemptionPoint(call *ast.CallExpr, name string) {
	t := in.pkg.Info.Types[call.Fun]
	isCancel := t.IsValue() && listed("context.CancelFunc context.CancelCauseFunc", t.Type.String())
	kind := "sync"
	if !isCancel && !isUnrecordedSync(name) {
		if kind = dependencyPoint(name); !in.isDependency {
			return
		}
	}
	if kind == "" || in.isDeferred() {
		return
	}
	operation := "cancel"
	if !isCancel {
		operation = in.callee(call).Name()
	}
	shared := in.operandPoint(call.Pos(), kind, operation)
	// The point of an enclosing operation comes before its arguments: x.Store(x.Load() + 1) needs one after the load.
	_, isTuple := in.pkg.Info.TypeOf(call).(*types.Tuple)
	if outer := in.enclosingSync(); outer != nil && !isTuple && !isCancel {
		in.Wrap(call, in.resultPoint(call.Pos(), outer.Name()), ")")
	}
	method, _ := stripParens(call.Fun).(*ast.SelectorExpr)
	switch selection := in.pkg.Info.Selections[method]; {
	case isCancel:
		in.Wrap(call.Fun, shared, ")")
	case selection != nil && selection.Kind() == types.MethodVal:
		if in.pkg.Info.Types[method.X].Addressable() && isStruct(selection.Recv()) {
			shared += "&"
		}
		in.Wrap(method.X, shared, ")")
	case len(call.Args) > 0 && isPointer(in.pkg.Info.TypeOf(call.Args[0])):
		in.Wrap(call.Args[0], shared, ")")
	}
}

// enclosingSync returns the unrecorded operation that the current node is an argument of, if any.
func (in *instrumenter) enclosingSync() *types.Func {
	for i := len(in.stack) - 1; i >= 0; i-- {
		if outer, ok := in.stack[i].(*ast.CallExpr); ok {
			if f, ok := in.callee(outer).(*types.Func); ok && isUnrecordedSync(f.FullName()) {
				return f
			}
		} else if _, ok := in.stack[i].(ast.Stmt); ok {
			break
		}
	}
	return nil
}

func isStruct(t types.Type) bool {
	_, ok := t.Underlying().(*types.Struct)
	return ok
}

func isPointer(t types.Type) bool {
	_, ok := t.Underlying().(*types.Pointer)
	return ok
}
