// Instruments how a lab's servers encode and save their state, so that a test that fails for size can show what is large.

package main

import (
	"fmt"
	"go/ast"
	"go/types"
	"strings"
)

func measureSaves(p *Package, fn *labFunc) {
	f, postponed := fn.file, map[ast.Node]bool{}
	ast.Inspect(fn.Body, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.GoStmt:
			postponed[n.Call] = true
		case *ast.DeferStmt:
			postponed[n.Call] = true
		case *ast.CallExpr:
			if len(n.Args) > 0 && !postponed[n] {
				measureCall(p, f, n)
			}
		}
		return true
	})
}

func measureCall(p *Package, f *File, call *ast.CallExpr) {
	switch name, first := calledName(p, call), call.Args[0]; {
	case listed("labgob.NewEncoder gob.NewEncoder", name) && p.Info.TypeOf(first).String() == "*bytes.Buffer":
		f.Wrap(first, "_ps.EncodesTo(", ")")
	case isEncoding(name) && len(call.Args) == 1 && bareName(p.Info.TypeOf(call)) == "error" && !p.Info.Types[first].IsNil():
		f.Wrap(call, fmt.Sprintf("_ps.Encoded(%s, ", f.namedSite(call.Pos(), strings.TrimPrefix(types.ExprString(first), "&"))), ")")
		f.Wrap(first, "_ps.Encodes(", ")")
	case listed("Persister.Save Persister.SaveRaftState Persister.SaveSnapshot Persister.SaveStateAndSnapshot", name):
		for i, data := range call.Args {
			if p.Info.Types[data].IsNil() || listed("[]byte []uint8", p.Info.TypeOf(data).String()) {
				f.Wrap(data, fmt.Sprintf("_ps.Saves(%s, %t, ", f.Site(call.Pos()), i > 0 || name == "Persister.SaveSnapshot"), ")")
			}
		}
	}
}
