// Hands a lab's Raft to the driver of scenarios in the runtime.

package main

import (
	"fmt"
	"go/ast"
	"go/types"
)

// offerScenarios does nothing unless the constructor is the course's Make.
func offerScenarios(p *Package, constructor *labFunc) {
	params := constructor.sig.Params()
	if !p.Simulated || params.Len() != 4 || constructor.sig.Results().Len() != 1 || !constructor.bootsPeer() {
		return
	}
	if !hasCourseNetwork(p) {
		return
	}
	_, hasDisk := params.At(2).Type().(*types.Pointer)
	applied, hasChannel := params.At(3).Type().(*types.Chan)
	if !hasDisk || !hasChannel || applied.Dir() != types.SendRecv || !hasMember(p, applied.Elem(), "CommandValid") {
		return
	}
	// The type of the first parameter shows under which name the file imports labrpc.
	ast.Inspect(constructor.Type.Params.List[0].Type, func(node ast.Node) bool {
		if end, ok := node.(*ast.SelectorExpr); ok {
			const call = "func init() { _ps.OfferRaft(%s, %s.MakeNetwork, %[2]s.MakeServer, %[2]s.MakeService) }"
			constructor.file.Append(fmt.Sprintf(call, constructor.Name.Name, types.ExprString(end.X)))
			p.hasScenarios = true
		}
		return true
	})
}

func hasCourseNetwork(p *Package) bool {
	for _, imported := range p.Types.Imports() {
		if scope := imported.Scope(); imported.Name() == "labrpc" {
			return scope.Lookup("MakeNetwork") != nil && scope.Lookup("MakeServer") != nil && scope.Lookup("MakeService") != nil
		}
	}
	return false
}
