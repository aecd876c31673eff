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
		// The elements keep their addresses, so the copy counts as a write of the slice itself.
		stored := &flow{Kind: "same", Name: name, Parts: d.expressions(n.Args[1])}
		if d.pkg.Info.Types[n.Args[0]].Addressable() {
			d.inPlace("Write", n.Args[0], stored)
		}
		return constantFlow
	case "panic", "min", "max":
		return &flow{Kind: "compute", Parts: d.expressions(n.Args...)}
	}
	return constantFlow
}
