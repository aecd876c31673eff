// Finds the source lines that a finding about a Raft solution should point at.
//
// A state change inside a helper such as setTerm is more useful at the line that called the helper. An RPC reply is
// more useful at the condition that decided it. This file identifies those helpers and conditions for the runtime.

package main

import (
	"fmt"
	"go/ast"
	"go/types"
	"sort"
	"strings"
)

// The runtime's constants for what a line does on behalf of its caller.
const (
	relayWrite   = "_ps.RelayWrite"
	relayRequest = "_ps.RelayRequest"
	relaySave    = "_ps.RelaySave"
	relayLock    = "_ps.RelayLock"
)

// inputs is a set of the kinds of values that an expression depends on.
type inputs uint8

const (
	fromParameter inputs = 1 << iota // a whole parameter
	fromState                        // the receiver
	fromMethod                       // a method of the receiver without arguments
	fromOwnWork                      // a local variable, a field of a parameter, or another call
)

// relay is a function that does something on behalf of its caller.
type relay struct {
	fn   types.Object
	kind string
}

// declareRelays tells the runtime which lines only relay their caller's decision, and which lines call those.
func (m *stateMapping) declareRelays() {
	requests := map[relay]int{} // for a wrapper, the position of its request parameter
	lines := map[*File]map[string]bool{}
	for known := -1; known < len(requests); {
		known = len(requests)
		for _, fn := range labFuncs(m.p) {
			if m.isTester(fn) || fn.owner() == "Persister" {
				continue
			}
			if lines[fn.file] == nil {
				lines[fn.file] = map[string]bool{}
			}
			eachPath(fn.Body, func(path []ast.Node) { m.findRelays(fn, path, requests, lines[fn.file]) })
		}
	}
	for file, set := range lines {
		var calls []string
		for call := range set {
			calls = append(calls, call)
		}
		if sort.Strings(calls); calls != nil {
			file.Append("func init() { " + strings.Join(calls, "; ") + " }")
		}
	}
}

// eachPath visits the nodes under root, each at the end of its ancestors.
func eachPath(root ast.Node, visit func(path []ast.Node)) {
	var path []ast.Node
	ast.Inspect(root, func(node ast.Node) bool {
		if node == nil {
			path = path[:len(path)-1]
		} else {
			path = append(path, node)
			visit(path)
		}
		return true
	})
}

func (m *stateMapping) findRelays(fn *labFunc, path []ast.Node, requests map[relay]int, lines map[string]bool) {
	node := path[len(path)-1]
	call, _ := node.(*ast.CallExpr)
	declare := func(kind string) {
		lines[fmt.Sprintf("_ps.DeclareRelay(%q, %s)", fn.file.Src0(node.Pos()), kind)] = true
		if call != nil {
			lines[fmt.Sprintf("_ps.DeclareRelay(%q, %s)", fn.file.Src0(call.Lparen), kind)] = true
		}
	}
	accept := func(kind string, request int) {
		declare(kind)
		requests[relay{m.p.Info.Defs[fn.Name], kind}] = request
	}
	passes := func(request ast.Expr) {
		if position := m.parameterOf(fn, request); position >= 0 && !inClosure(path) && !m.locksBefore(fn, node) {
			accept(relayRequest, position)
		}
	}
	if m.written(node) != "0" && m.onlyRelays(fn, path, writtenValues(node)) && !m.decodes(fn) {
		accept(relayWrite, 0)
	}
	if call == nil {
		return
	}
	if name := calledName(m.p, call); name == "ClientEnd.Call" && len(call.Args) == 3 {
		passes(call.Args[1])
	} else if strings.HasPrefix(name, "Persister.Save") && !inClosure(path) {
		accept(relaySave, 0)
	} else if listed("Mutex.Lock RWMutex.Lock RWMutex.RLock", name) && !inClosure(path) && m.onlyLocks(fn) {
		accept(relayLock, 0)
	}
	callee := m.p.Info.Uses[calleeIdent(call)]
	for _, kind := range []string{relayWrite, relayRequest, relaySave, relayLock} {
		position, isRelay := requests[relay{callee, kind}]
		if !isRelay {
			continue
		}
		declare("_ps.RelayCaller")
		switch {
		case kind == relayRequest && position < len(call.Args):
			passes(call.Args[position])
		case kind == relayWrite && (hasArithmetic(call.Args) || m.decodes(fn)): // The value is this function's work.
		case kind == relayWrite && m.onlyRelays(fn, path, call.Args), kind == relaySave && m.onlyRelays(fn, path, nil):
			accept(kind, 0)
		}
	}
}

// decodes recognizes a function that restores the persistent state, which is more than a setter.
func (m *stateMapping) decodes(fn *labFunc) (found bool) {
	eachNode(fn.Body, func(node ast.Node, _ ast.Stmt) { found = found || isDecoding(calledName(m.p, node)) })
	return found
}

func hasArithmetic(values []ast.Expr) bool {
	for _, value := range values {
		if _, ok := value.(*ast.BinaryExpr); ok {
			return true
		}
	}
	return false
}

// onlyLocks recognizes a helper such as rf.lock("Start"). A function that has just forgotten to unlock is none.
func (m *stateMapping) onlyLocks(fn *labFunc) bool {
	unlocks := false
	eachNode(fn.Body, func(node ast.Node, _ ast.Stmt) {
		unlocks = unlocks || strings.HasSuffix(strings.ToLower(calledName(m.p, node)), "unlock")
	})
	return !unlocks && strings.Contains(strings.ToLower(fn.Name.Name), "lock")
}

func writtenValues(node ast.Node) []ast.Expr {
	switch n := node.(type) {
	case *ast.AssignStmt:
		return n.Rhs
	case *ast.CallExpr:
		if len(n.Args) > 0 {
			return n.Args[len(n.Args)-1:]
		}
	}
	return nil
}

// locksBefore reports whether fn has acquired a lock that it still holds at node, which makes it more than a wrapper.
func (m *stateMapping) locksBefore(fn *labFunc, node ast.Node) bool {
	held := false
	eachNode(fn.Body, func(earlier ast.Node, in ast.Stmt) {
		if _, deferred := in.(*ast.DeferStmt); !deferred && earlier.End() <= node.Pos() {
			name := calledName(m.p, earlier)
			if strings.HasSuffix(strings.ToLower(name), "unlock") {
				held = false
			} else if strings.HasSuffix(name, "Lock") || strings.HasSuffix(name, ".lock") {
				held = true
			}
		}
	})
	return held
}

func inClosure(path []ast.Node) bool {
	for _, node := range path {
		if _, ok := node.(*ast.FuncLit); ok {
			return true
		}
	}
	return false
}

// parameterOf returns the position of the parameter that e is, or is the address of, and otherwise -1.
func (m *stateMapping) parameterOf(fn *labFunc, e ast.Expr) int {
	if address, ok := e.(*ast.UnaryExpr); ok {
		e = address.X
	}
	id, _ := e.(*ast.Ident)
	for i := 0; i < fn.sig.Params().Len(); i++ {
		if m.p.Info.Uses[id] == fn.sig.Params().At(i) {
			return i
		}
	}
	return -1
}

// onlyRelays reports whether fn neither computes the values of the node at the end of path, nor decides whether it runs.
// A setter may check its parameters, and may return early on the state alone.
func (m *stateMapping) onlyRelays(fn *labFunc, path []ast.Node, values []ast.Expr) bool {
	value := m.inputsOf(fn, values...)
	var around, before inputs
	for i, node := range path[:len(path)-1] {
		var siblings []ast.Stmt
		switch n := node.(type) {
		case *ast.FuncLit, *ast.SelectStmt, *ast.TypeSwitchStmt:
			return false
		case *ast.ForStmt:
			if n.Init == nil {
				return false
			}
		case *ast.IfStmt:
			if path[i+1] == n.Body || path[i+1] == n.Else {
				around |= m.inputsOf(fn, n.Cond)
			}
		case *ast.SwitchStmt:
			around |= m.inputsOf(fn, n.Tag)
		case *ast.CaseClause:
			around, siblings = around|m.inputsOf(fn, n.List...), n.Body
		case *ast.BlockStmt:
			siblings = n.List
		}
		for _, stmt := range siblings {
			if guard, ok := stmt.(*ast.IfStmt); ok && stmt.End() <= path[i+1].Pos() && returns(guard) {
				before |= m.inputsOf(fn, guard.Cond)
			}
		}
	}
	if (value|around|before)&fromOwnWork != 0 {
		return false
	}
	return value&fromParameter != 0 || value&fromMethod == 0 && around&(fromState|fromMethod) == 0
}

func returns(stmt ast.Stmt) (found bool) {
	ast.Inspect(stmt, func(node ast.Node) bool {
		_, isReturn := node.(*ast.ReturnStmt)
		found = found || isReturn
		return !found
	})
	return found
}

func (m *stateMapping) inputsOf(fn *labFunc, list ...ast.Expr) (found inputs) {
	visit := func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.SelectorExpr:
			if m.parameterOf(fn, n.X) >= 0 && !m.isRaft(m.p.Info.TypeOf(n.X)) {
				found |= fromOwnWork
			}
		case *ast.CallExpr:
			if fun := m.p.Info.Types[n.Fun]; !fun.IsType() && !fun.IsBuiltin() && len(n.Args) == 0 {
				found |= fromMethod
			} else if !fun.IsType() && !fun.IsBuiltin() {
				found |= fromOwnWork
			}
		case *ast.Ident:
			switch v, _ := m.p.Info.Uses[n].(*types.Var); {
			case v == nil || v.IsField() || v.Parent() == m.p.Types.Scope():
			case v == fn.sig.Recv() || m.isRaft(v.Type()):
				found |= fromState
			case m.parameterOf(fn, n) >= 0:
				found |= fromParameter
			default:
				found |= fromOwnWork
			}
		}
		return true
	}
	for _, e := range list {
		if e != nil {
			ast.Inspect(e, visit)
		}
	}
	return found
}

// replyParameter returns the position of the parameter that has the type of a handler's reply, or -1.
func (m *stateMapping) replyParameter(fn *labFunc) int {
	reply := -1
	for _, handler := range labFuncs(m.p) {
		params := handler.sig.Params()
		isHandler := handler.owner() == "Raft" && params.Len() == 2 && handler.sig.Results().Len() == 0 && handler.Name.IsExported()
		for i := 0; isHandler && i < fn.sig.Params().Len(); i++ {
			if t := params.At(1).Type(); pointee(t) != t && types.Identical(fn.sig.Params().At(i).Type(), t) {
				reply = i
			}
		}
	}
	return reply
}

// markReplies gives a handler's reply the line of the condition under which it returned or set its verdict.
// It also marks the functions that a handler passes its reply to.
func (m *stateMapping) markReplies(fn *labFunc) {
	reply := m.replyParameter(fn)
	if reply < 0 {
		return
	}
	eachPath(fn.Body, func(path []ast.Node) {
		if len(path) < 2 || inClosure(path) {
			return
		}
		if call, ok := path[len(path)-1].(*ast.CallExpr); ok && len(call.Args) > 0 && bareName(m.p.Info.TypeOf(call)) == "bool" {
			m.predicates[m.p.Info.Uses[calleeIdent(call)]] = true
		}
		stmt, step := path[len(path)-1], "_ps.Returns"
		if assign, ok := stmt.(*ast.AssignStmt); ok {
			if step = m.verdictStep(fn, reply, assign); step == "" {
				return
			}
		} else if _, ok := stmt.(*ast.ReturnStmt); !ok || len(path) == 2 {
			return
		}
		switch path[len(path)-2].(type) {
		case *ast.BlockStmt, *ast.CaseClause:
		default:
			return
		}
		decision := stmt
		for _, node := range path {
			switch node.(type) {
			case *ast.IfStmt, *ast.CaseClause:
				decision = node
			}
		}
		fn.file.Insert(stmt.Pos(), fmt.Sprintf("_ps.ReplyAt(%s, %s);", fn.file.Site(decision.Pos()), step))
	})
}

// markPredicates marks the returns of the boolean functions that handlers call.
func (m *stateMapping) markPredicates() {
	for _, fn := range labFuncs(m.p) {
		if !m.predicates[m.p.Info.Defs[fn.Name]] || fn.isTester() {
			continue
		}
		eachNode(fn.Body, func(node ast.Node, in ast.Stmt) {
			if _, ok := node.(*ast.ReturnStmt); ok && node == in {
				fn.file.Insert(in.Pos(), "_ps.Decides("+fn.file.Site(in.Pos())+");")
			}
		})
	}
}
