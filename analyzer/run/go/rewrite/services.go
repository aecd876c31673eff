// Marks the methods that handle net/rpc or HTTP requests, and the go statements of the same objects. The runtime uses
// the marks to show a server's background goroutines as part of that server.

package main

import (
	"go/ast"
	"go/types"
)

// markServices takes the package's net/rpc handlers. A type in a test file may be a harness that also plays the client.
func markServices(p *Package, rpcHandlers []*labFunc) {
	handlers, isService := rpcHandlers, map[string]bool{}
	for _, fn := range labFuncs(p) {
		if params := fn.sig.Params(); params.Len() == 2 && !fn.file.isTest() &&
			params.At(0).Type().String() == "net/http.ResponseWriter" && params.At(1).Type().String() == "*net/http.Request" {
			handlers = append(handlers, fn)
		}
	}
	for _, fn := range handlers {
		if receiver := pointerReceiver(fn); receiver != "" {
			isService[fn.owner()] = true
			fn.prepend("_ps.Serves(%s)", receiver)
		}
	}
	for _, fn := range labFuncs(p) {
		ast.Inspect(fn.Body, func(node ast.Node) bool {
			spawn, ok := node.(*ast.GoStmt)
			if !ok {
				return true
			}
			owner := ""
			if method, ok := spawn.Call.Fun.(*ast.SelectorExpr); ok && isVariable(p, method.X) && isService[bareName(p.Info.TypeOf(method.X))] {
				owner = types.ExprString(method.X)
			} else if isService[fn.owner()] {
				owner = pointerReceiver(fn)
			}
			if owner != "" {
				fn.file.Wrap(spawn, "{ _psService := _ps.EnterService("+owner+"); ", "; _psService.Leave() }")
			}
			return true
		})
	}
}

// pointerReceiver returns the name of a method's receiver, if it has one and is a pointer.
func pointerReceiver(fn *labFunc) string {
	if receiver := fn.sig.Recv(); receiver != nil && receiver.Name() != "_" && pointee(receiver.Type()) != receiver.Type() {
		return receiver.Name()
	}
	return ""
}

// isVariable reports whether e is a pointer that can be read again without any effect.
func isVariable(p *Package, e ast.Expr) bool {
	name, _ := e.(*ast.Ident)
	variable, ok := p.Info.Uses[name].(*types.Var)
	return ok && pointee(variable.Type()) != variable.Type()
}
