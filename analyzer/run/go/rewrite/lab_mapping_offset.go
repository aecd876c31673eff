// Finds where the log of a lab solution begins, from the way in which the solution turns an index into a position.

package main

import (
	"go/ast"
	"go/token"
	"go/types"
	"strings"
)

// inferOffsetByUse prefers the field that the solution subtracts to the one with the best name. Many solutions have a
// lastIncludedIndex besides their offset, and the two can differ.
func (m *stateMapping) inferOffsetByUse(fields, entry []*binding) {
	switch b := m.subtractedField(append(entry, fields...)); {
	case b == nil || b == m.keys["commit"] || m.method("Snapshot") == nil:
	case strings.HasPrefix(b.expr, "rf."):
		m.keys["snapshot_index"] = b
	case m.keys["entry_index"] == nil && m.p.Map["entry_index"] == "":
		m.keys["entry_index"] = b
	}
}

// subtractedField returns the candidate that most accesses to the log subtract from their index, or nil.
func (m *stateMapping) subtractedField(candidates []*binding) (found *binding) {
	log, counts, values := m.keys["log"], map[types.Object]int{}, m.localValues()
	m.eachSolutionNode(func(node ast.Node) {
		search := subtraction{m.p.Info, values, map[signedObject]bool{}}
		if access, ok := node.(*ast.IndexExpr); ok && m.overlaps(access.X, log, false) {
			search.follow(access.Index, false)
		} else if part, ok := node.(*ast.SliceExpr); ok && m.overlaps(part.X, log, false) {
			search.follow(part.Low, false)
			search.follow(part.High, false)
		}
		for term := range search.terms {
			if term.isNegative {
				counts[term.object]++
			}
		}
	})
	most := 0
	for _, b := range candidates {
		if count := counts[b.leaf()]; count > most && isCounter(b.typ) {
			found, most = b, count
		}
	}
	return found
}

// localValues returns the expressions that are assigned to each variable, and that each function returns.
func (m *stateMapping) localValues() map[types.Object][]ast.Expr {
	values := map[types.Object][]ast.Expr{}
	for object, fn := range m.bodies {
		eachNode(fn.Body, func(node ast.Node, _ ast.Stmt) {
			switch n := node.(type) {
			case *ast.ReturnStmt:
				values[object] = append(values[object], n.Results...)
			case *ast.AssignStmt:
				for i, value := range n.Rhs {
					if n.Tok == token.SUB_ASSIGN {
						value = &ast.BinaryExpr{Op: token.SUB, Y: value}
					}
					if id, ok := n.Lhs[i].(*ast.Ident); ok {
						variable := m.p.Info.ObjectOf(id)
						values[variable] = append(values[variable], value)
					}
				}
			}
		})
	}
	return values
}

type signedObject struct {
	object     types.Object
	isNegative bool
}

// subtraction collects the terms of a sum, through variables and calls.
type subtraction struct {
	info   *types.Info
	values map[types.Object][]ast.Expr
	terms  map[signedObject]bool
}

func (s subtraction) follow(e ast.Expr, isNegative bool) {
	switch e := e.(type) {
	case *ast.BinaryExpr:
		s.follow(e.X, isNegative)
		s.follow(e.Y, isNegative != (e.Op == token.SUB))
	case *ast.ParenExpr:
		s.follow(e.X, isNegative)
	case *ast.SelectorExpr:
		s.follow(e.Sel, isNegative)
	case *ast.CallExpr:
		if s.info.Types[e.Fun].IsType() {
			s.follow(e.Args[0], isNegative)
		} else {
			s.follow(e.Fun, isNegative)
		}
	case *ast.Ident:
		if term := (signedObject{s.info.Uses[e], isNegative}); !s.terms[term] {
			s.terms[term] = true
			for _, value := range s.values[term.object] {
				s.follow(value, isNegative)
			}
		}
	}
}
