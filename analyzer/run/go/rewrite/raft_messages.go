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
			m.markBuilt(fn, path)
			m.markEnclosed(fn, node)
		case *ast.SendStmt:
			m.markSent(fn, node.Value)
		case *ast.CallExpr:
			// The arguments of a deferred call are evaluated before the message is complete.
			if _, isDeferred := path[len(path)-2].(*ast.DeferStmt); !isDeferred {
				m.markArguments(fn, node)
				m.markEncoded(fn, node)
			}
		}
	})
}

// markBuilt marks the literal at the end of path.
func (m *stateMapping) markBuilt(fn *labFunc, path []ast.Node) {
	literal := path[len(path)-1].(*ast.CompositeLit)
	// Inside another literal, it may lack its type.
	if literal.Type == nil || len(literal.Elts) == 0 || requestShape(m.p.Info.TypeOf(literal)) == nil {
		return
	}
	// The result of a call has no address, so an `&` must be inside it.
	outermost := len(path) - 1
	for isAddressOrParentheses(path[outermost-1]) {
		outermost--
	}
	fn.file.Wrap(path[outermost], fmt.Sprintf("_ps.Builds(%s, ", fn.file.Site(literal.Pos())), ")")
}

func isAddressOrParentheses(node ast.Node) bool {
	switch node.(type) {
	case *ast.UnaryExpr, *ast.ParenExpr:
		return true
	}
	return false
}

// markEnclosed marks a message that goes into an envelope.
func (m *stateMapping) markEnclosed(fn *labFunc, envelope *ast.CompositeLit) {
	for _, element := range envelope.Elts {
		if pair, ok := element.(*ast.KeyValueExpr); ok {
			element = pair.Value
		}
		m.markSent(fn, element)
	}
}

// markEncoded marks a request that encodes itself, as in `request.Marshal()`.
func (m *stateMapping) markEncoded(fn *labFunc, call *ast.CallExpr) {
	selector, _ := call.Fun.(*ast.SelectorExpr)
	method, _ := m.p.Info.Uses[calleeIdent(call)].(*types.Func)
	if selector == nil || method == nil || !m.p.Info.Types[selector.X].IsValue() || !encoderName.MatchString(method.Name()) {
		return
	}
	t := m.p.Info.TypeOf(selector.X)
	request := requestShape(t)
	if request == nil {
		return
	}
	// The method may need a pointer.
	address := ""
	if pointee(t) == t && m.p.Info.Types[selector.X].Addressable() {
		address = "&"
	}
	fn.file.Wrap(selector.X, fmt.Sprintf("_ps.Sends(%s, %q, %s", fn.file.Site(call.Pos()), request, address), ")")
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
