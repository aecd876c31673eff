// Instruments the calls and the handlers of net/rpc.

package main

import (
	"go/ast"
	"go/types"
)

func instrumentNetRPC(p *Package) {
	registered := map[string]bool{}
	for _, fn := range labFuncs(p) {
		eachNode(fn.Body, func(node ast.Node, _ ast.Stmt) {
			call, ok := node.(*ast.CallExpr)
			if !ok {
				return
			}
			callee, _ := p.Info.Uses[calleeIdent(call)].(*types.Func)
			if callee == nil || callee.Pkg() == nil || callee.Pkg().Path() != "net/rpc" || len(call.Args) == 0 {
				return
			}
			method, _ := call.Fun.(*ast.SelectorExpr)
			if listed("Register RegisterName", callee.Name()) {
				registered[bareName(p.Info.TypeOf(call.Args[len(call.Args)-1]))] = true
			} else if callee.Name() == "Call" && method != nil && p.Info.TypeOf(method.X).String() == "*net/rpc.Client" {
				fn.file.Wrap(method.X, "_ps.NetRPCClient("+fn.file.Site(call.Pos())+", ", ")")
			}
		})
	}
	for _, fn := range labFuncs(p) {
		params, results := fn.params(""), fn.sig.Results()
		if registered[fn.owner()] && fn.Name.IsExported() && fn.sig.Params().Len() == 2 && len(params) == 2 &&
			results.Len() == 1 && bareName(results.At(0).Type()) == "error" {
			fn.prepend("defer _ps.HandleNetRPC(%s, %q, %s).Reply(%s)", fn.site(), fn.owner()+"."+fn.Name.Name, params[0], params[1])
		}
	}
}
