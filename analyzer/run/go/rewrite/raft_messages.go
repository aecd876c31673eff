// Marks where a Raft in a node builds, sends and handles its requests, and where it replies. This needs no knowledge of
// the transport: a message is sent where its struct is passed to code that does not know its type.

package main

import (
	"fmt"
	"go/ast"
	"go/types"
)

// handling returns the call that starts to handle a request, if fn takes one.
func (m *stateMapping) handling(fn *labFunc) string {
	params := fn.sig.Params()
	for i := 0; m.p.inNodes && i < params.Len(); i++ {
		request := requestShape(params.At(i).Type()).handledBy(fn.Name.Name)
		if request != nil && isUsable(params.At(i)) {
			return fmt.Sprintf("Receives(%s, %s, %q).%s", fn.site(), params.At(i).Name(), request, replyOf(fn, i))
		}
	}
	return ""
}

func isUsable(v *types.Var) bool { return v.Name() != "" && v.Name() != "_" }

// replyOf returns the call that ends a handler. Its reply is a result, or else a parameter other than the request.
func replyOf(fn *labFunc, request int) string {
	results, params := fn.sig.Results(), fn.sig.Params()
	for i := 0; i < results.Len(); i++ {
		if reply := replyShape(results.At(i).Type()); reply != nil {
			return fmt.Sprintf("RepliesWith(&%s, %q).Leave()", fn.results()[i], reply)
		}
	}
	for i := 0; i < params.Len(); i++ {
		v := params.At(i)
		isWritable := pointee(v.Type()) != v.Type()
		if reply := replyShape(v.Type()); reply != nil && i != request && isWritable && isUsable(v) {
			return fmt.Sprintf("RepliesWith(%s, %q).Leave()", v.Name(), reply)
		}
	}
	return "Leave()"
}

func (m *stateMapping) instrumentMessages(fn *labFunc) {
	if !m.p.inNodes {
		return
	}
	eachPath(fn.Body, func(path []ast.Node) {
		switch node := path[len(path)-1].(type) {
		case *ast.CompositeLit:
			m.markBuilt(fn, node, path[len(path)-2])
		case *ast.SendStmt:
			m.markSent(fn, node.Value)
		case *ast.KeyValueExpr:
			// The message goes into an envelope.
			m.markSent(fn, node.Value)
		case *ast.CallExpr:
			// The arguments of a deferred call are evaluated before the message is complete.
			if _, isDeferred := path[len(path)-2].(*ast.DeferStmt); !isDeferred {
				m.markArguments(fn, node)
			}
		}
	})
}

func (m *stateMapping) markBuilt(fn *labFunc, literal *ast.CompositeLit, parent ast.Node) {
	// Inside another literal, it may lack its type.
	if literal.Type == nil || len(literal.Elts) == 0 || requestShape(m.p.Info.TypeOf(literal)) == nil {
		return
	}
	var built ast.Node = literal
	if address, ok := parent.(*ast.UnaryExpr); ok {
		built = address
	}
	fn.file.Wrap(built, fmt.Sprintf("_ps.Builds(%s, ", fn.file.Site(literal.Pos())), ")")
}

func (m *stateMapping) markArguments(fn *labFunc, call *ast.CallExpr) {
	callee := m.p.Info.Types[call.Fun]
	signature, _ := callee.Type.(*types.Signature)
	if signature == nil || !callee.IsValue() {
		return
	}
	_, isClosure := call.Fun.(*ast.FuncLit)
	isOwn := isClosure || m.bodies[m.p.Info.Uses[calleeIdent(call)]] != nil
	for i, argument := range call.Args {
		// Those of Printf are not sent.
		if signature.Variadic() && i >= signature.Params().Len()-1 {
			break
		}
		keepsType := isOwn && !types.IsInterface(signature.Params().At(i).Type())
		if !keepsType {
			m.markSent(fn, argument)
		}
	}
}

func (m *stateMapping) markSent(fn *labFunc, message ast.Expr) {
	if literal, ok := message.(*ast.CompositeLit); ok && literal.Type == nil {
		return
	}
	t := m.p.Info.TypeOf(message)
	sent := requestShape(t)
	if sent == nil {
		sent = replyShape(t)
	}
	if sent != nil {
		fn.file.Wrap(message, fmt.Sprintf("_ps.Sends(%s, %q, ", fn.file.Site(message.Pos()), sent), ")")
	}
}
