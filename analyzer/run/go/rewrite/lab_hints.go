// Finds the conflict hints of a Raft solution: the fields of a reply that the leader copies into nextIndex.

package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
)

// markHints tells the runtime where a handler assigns a hint, so that a bad one is blamed on the follower.
func (m *stateMapping) markHints() {
	sources := m.sourcesOfNextIndex()
	for _, fn := range labFuncs(m.p) {
		reply := m.replyParameter(fn)
		if reply < 0 || fn.isTester() {
			continue
		}
		eachNode(fn.Body, func(node ast.Node, in ast.Stmt) {
			for _, target := range m.targets(node) {
				field, ok := target.(*ast.SelectorExpr)
				if ok && sources[m.p.Info.Uses[field.Sel]] && m.isReply(fn, reply, field.X) {
					fn.file.Insert(in.Pos(), fmt.Sprintf("_ps.SetsHint(%s, %s, %q);", fn.file.Site(node.Pos()), m.replyPointer(fn, field.X), field.Sel.Name))
				}
			}
		})
	}
}

// replyPointer returns the code for reply if that is a parameter. A local copy does not show whose reply it becomes.
func (m *stateMapping) replyPointer(fn *labFunc, reply ast.Expr) string {
	if _, isName := reply.(*ast.Ident); isName && m.parameterOf(fn, reply) >= 0 {
		return types.ExprString(reply)
	}
	return "nil"
}

// sourcesOfNextIndex returns the variables and fields whose value can reach nextIndex without arithmetic.
func (m *stateMapping) sourcesOfNextIndex() objectSet {
	sources, next := objectSet{}, m.keys["next_index"]
	if next == nil {
		return sources
	}
	for known := -1; known < len(sources); {
		known = len(sources)
		m.eachSolutionNode(func(node ast.Node) {
			switch n := node.(type) {
			case *ast.AssignStmt:
				isCopy := n.Tok == token.ASSIGN || n.Tok == token.DEFINE
				for i := 0; isCopy && i < len(n.Rhs); i++ {
					variable, _ := n.Lhs[i].(*ast.Ident)
					if sources[m.p.Info.ObjectOf(variable)] || m.overlaps(n.Lhs[i], next, false) {
						m.addSources(sources, n.Rhs[i])
					}
				}
			case *ast.CallExpr:
				callee := m.bodies[m.p.Info.Uses[calleeIdent(n)]]
				for i, argument := range n.Args {
					if callee != nil && i < callee.sig.Params().Len() && sources[callee.sig.Params().At(i)] {
						m.addSources(sources, argument)
					}
				}
			}
		})
	}
	return sources
}

// addSources takes a call for a conversion or a clamp, which may return one of its arguments.
func (m *stateMapping) addSources(sources objectSet, value ast.Expr) {
	switch e := value.(type) {
	case *ast.Ident:
		if variable, ok := m.p.Info.Uses[e].(*types.Var); ok {
			sources[variable] = true
		}
	case *ast.SelectorExpr:
		m.addSources(sources, e.Sel)
	case *ast.CallExpr:
		for _, argument := range e.Args {
			m.addSources(sources, argument)
		}
	}
}
