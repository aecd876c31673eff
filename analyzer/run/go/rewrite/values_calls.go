// Function calls in the -values pass. It records their arguments. Code that is not instrumented reports no writes, so
// a value whose address is passed to it is recorded again after the call.

package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"strings"
)

// fillers store their result through their last argument, even if that does not change it.
const fillers = "Call Decode Unmarshal"

// call returns a flow whose parts are the receiver and the arguments.
func (d *detailer) call(n *ast.CallExpr) *flow {
	if d.pkg.Info.Types[n.Fun].IsType() {
		return &flow{Kind: "same", Parts: d.expressions(n.Args...)}
	}
	callee := d.pkg.Info.Uses[calleeIdent(n)]
	if builtin, ok := callee.(*types.Builtin); ok {
		return d.builtin(n, builtin.Name())
	} else if isLogging(callee) {
		return constantFlow
	}
	result := &flow{Kind: "call", Parts: []*flow{constantFlow}}
	function, isDeclared := callee.(*types.Func)
	isOpaque := isDeclared && !d.isDetailed(function.Pkg())
	if isDeclared {
		result.Name = function.Name()
	} else if _, isLiteral := stripParens(n.Fun).(*ast.FuncLit); isLiteral {
		d.expression(n.Fun)
	}
	output := &flow{Kind: "output", Name: result.Name}
	if method, ok := stripParens(n.Fun).(*ast.SelectorExpr); ok && isDeclared && d.pkg.Info.Selections[method] != nil {
		result.Parts[0] = d.receiverOf(method, function, output)
	}
	for i, arg := range n.Args {
		address, isAddress := stripParens(arg).(*ast.UnaryExpr)
		isAddress = isAddress && address.Op == token.AND
		_, isPointer := d.pkg.Info.TypeOf(arg).(*types.Pointer)
		result.Parts = append(result.Parts, d.expression(arg))
		if isFilled := i == len(n.Args)-1 && listed(fillers, result.Name); isOpaque && isFilled && isPointer {
			d.lend("Filled", arg, result.Parts[i+1], output)
		} else if isOpaque && isAddress {
			d.lend("Lent", arg, result.Parts[i+1], output)
		}
	}
	output.Parts = result.Parts
	d.current.Calls = append(d.current.Calls, result)
	return result
}

func (d *detailer) lend(function string, arg ast.Expr, value, output *flow) {
	id := d.addOperand(strings.TrimPrefix(types.ExprString(arg), "&"), output)
	wrap := d.wrapPointer
	switch n := stripParens(arg).(type) {
	case *ast.CallExpr:
		wrap = d.wrapOutside // The wrap that records its result is there too.
	case *ast.UnaryExpr:
		if n.Op == token.ARROW {
			wrap = d.wrapOutside // The wrap of another pass is what receives.
		}
	}
	wrap(arg, fmt.Sprintf("_ps.%s(%d, ", function, id), ")")
	d.current.Targets = append(d.current.Targets, value.Target)
}

// receiverOf leaves locks, timers and loggers alone, whose state is in the trace.
func (d *detailer) receiverOf(method *ast.SelectorExpr, function *types.Func, output *flow) *flow {
	if function.Pkg() != nil && listed("sync log testing", function.Pkg().Path()) {
		return constantFlow
	}
	result := d.expression(method.X)
	_, isStruct := d.pkg.Info.TypeOf(method.X).Underlying().(*types.Struct)
	if isStruct && d.isAddressable(method.X) && !d.isDetailed(function.Pkg()) {
		d.inPlace("Lent", method.X, output)
		d.current.Targets = append(d.current.Targets, result.Target)
	}
	return result
}

func (d *detailer) builtin(n *ast.CallExpr, name string) *flow {
	switch name {
	case "new":
		return d.created(n, &flow{Kind: "zero"})
	case "make":
		return &flow{Kind: "zero", Parts: d.expressions(n.Args[1:]...)}
	case "len", "cap":
		return &flow{Kind: "length", Parts: d.expressions(n.Args...)}
	case "delete":
		if d.isMap(n.Args[0]) {
			entry := d.entry(n.Args[0], n.Args[1], &ast.IndexExpr{X: n.Args[0], Index: n.Args[1]}, &flow{Kind: "deleted"})
			d.current.Targets = append(d.current.Targets, entry.Target+" deleted")
		}
		return constantFlow
	case "append":
		result := &flow{Kind: "append", Parts: d.expressions(n.Args...)}
		if n.Ellipsis.IsValid() {
			result.Kind = "concatenate"
		}
		// Its length tells which elements are new.
		result.Key = d.evaluated(n.Args[0])
		return result
	case "copy":
		d.overwrite(n.Args[0], d.expression(n.Args[1]))
		return constantFlow
	case "clear":
		if d.isMap(n.Args[0]) {
			// As in any call, the first part is the receiver.
			return &flow{Kind: "compute", Parts: []*flow{constantFlow, d.expression(n.Args[0])}}
		}
		d.overwrite(n.Args[0], constantFlow)
		return constantFlow
	case "panic", "min", "max":
		return &flow{Kind: "compute", Parts: d.expressions(n.Args...)}
	}
	return constantFlow
}

// overwrite instruments the target of `copy` or `clear`. The elements keep their addresses, so that counts as a write of
// the slice itself, which has the bounds of a target such as log[from:].
func (d *detailer) overwrite(target ast.Expr, source *flow) {
	stored := &flow{Kind: "same", Name: "copy", Parts: []*flow{source}}
	if part, ok := stripParens(target).(*ast.SliceExpr); ok {
		if _, isSlice := d.coreType(part.X).(*types.Slice); !isSlice || !d.isInt(part.Low) || !d.isInt(part.High) {
			return
		}
		target = part.X
		if part.Low != nil {
			stored.Key = d.index(part.Low)
		}
		if part.High != nil {
			stored.End = d.index(part.High)
		}
	}
	if d.isAddressable(target) {
		d.inPlace("Write", target, stored)
	}
}

// isInt reports whether a bound is missing or can be recorded.
func (d *detailer) isInt(bound ast.Expr) bool {
	return bound == nil || types.Identical(d.pkg.Info.TypeOf(bound), types.Typ[types.Int])
}

// hasPlainKeys reports whether e is a map that the runtime's generic functions take in every version of Go.
func (d *detailer) hasPlainKeys(e ast.Expr) bool {
	m, isMap := d.coreType(e).(*types.Map)
	return isMap && !types.IsInterface(m.Key())
}

// newValueOfEntry records what an assignment has computed, if its target is the entry of a map. Any other value that it
// stores has a record of its own. It returns the calls that must follow the statement.
func (d *detailer) newValueOfEntry(target ast.Expr, stored *flow) []string {
	index, isIndex := stripParens(target).(*ast.IndexExpr)
	if !isIndex || !d.hasPlainKeys(index.X) {
		return nil
	}
	value := *stored
	if value.Kind == "same" {
		value = *value.Parts[0]
	}
	if value.Kind != "compute" && value.Kind != "constant" {
		return nil
	}
	id := d.newOperand(index, nil)
	d.table.Operands[id-1].Assigned = true
	*stored = flow{Kind: "same", Operand: id, Parts: []*flow{&value}}
	d.wrapOutside(index.X, fmt.Sprintf("_ps.Assigning(%d, ", id), ")")
	return []string{"_ps.Finish()"}
}

// changeOfMap instruments a statement that is a call with this flow, if it changes many entries of its first argument.
// It returns the calls that must follow the statement.
func (d *detailer) changeOfMap(n *ast.CallExpr, call *flow) []string {
	callee := d.pkg.Info.Uses[calleeIdent(n)]
	if callee == nil || len(n.Args) == 0 || !d.hasPlainKeys(n.Args[0]) {
		return nil
	}
	_, isBuiltin := callee.(*types.Builtin)
	isOfMaps := callee.Pkg() != nil && listed("maps golang.org/x/exp/maps", callee.Pkg().Path())
	m := n.Args[0]
	entry := types.ExprString(m) + "[key]"
	switch {
	case isBuiltin && callee.Name() == "clear", isOfMaps && listed("Clear DeleteFunc", callee.Name()):
		d.wrapOutside(m, fmt.Sprintf("_ps.Deleting(%d, ", d.addOperand(entry, &flow{Kind: "deleted"})), ")")
		d.current.Targets = append(d.current.Targets, call.Parts[1].Target+" deleted")
		return []string{"_ps.Finish()"}
	case isOfMaps && callee.Name() == "Copy" && len(n.Args) == 2:
		id := d.addOperand(entry, &flow{Kind: "entry", Name: "Copy", Parts: []*flow{call.Parts[2]}})
		d.wrapOutside(m, "_ps.Indexed(", ")")
		d.wrapOutside(n.Args[1], fmt.Sprintf("_ps.Copied(%d, ", id), ")")
		d.current.Targets = append(d.current.Targets, call.Parts[1].Target)
	}
	return nil
}
