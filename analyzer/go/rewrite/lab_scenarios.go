// Hands a lab's Raft or key/value service to the driver of scenarios in the runtime.

package main

import (
	"fmt"
	"go/ast"
	"go/types"
)

// offerScenarios does nothing unless the constructor is the course's Make.
func offerScenarios(p *Package, constructor *labFunc) {
	if public := findFunc(p, "", "Make"); public != nil {
		constructor = public
	}
	params := constructor.sig.Params()
	if params.Len() != 4 || constructor.sig.Results().Len() != 1 || !constructor.bootsPeer() {
		return
	}
	_, hasDisk := params.At(2).Type().(*types.Pointer)
	applied, hasChannel := params.At(3).Type().(*types.Chan)
	if !hasDisk || !hasChannel || applied.Dir() != types.SendRecv || !hasMember(p, applied.Elem(), "CommandValid") {
		return
	}
	offer(p, constructor, "OfferRaft", fmt.Sprintf("%s, %t", constructor.Name.Name, testerAsks(p)))
}

// testerAsks reports whether the lab's tester calls CondInstallSnapshot. Otherwise that method is dead code.
func testerAsks(p *Package) (asks bool) {
	for _, fn := range labFuncs(p) {
		ast.Inspect(fn.Body, func(node ast.Node) bool {
			method, ok := node.(*ast.SelectorExpr)
			asks = asks || ok && method.Sel.Name == "CondInstallSnapshot"
			return fn.isTester()
		})
	}
	return asks
}

// offerStoreScenarios does nothing unless the package has the course's replicated key/value service.
func offerStoreScenarios(p *Package) {
	server, clerk := findFunc(p, "", "StartKVServer"), findFunc(p, "", "MakeClerk")
	if server == nil || clerk == nil || !server.bootsPeer() || server.sig.Results().Len() != 1 {
		return
	}
	count := clerk.sig.Params().Len()
	if count == 1 && clerk.params("[]*ClientEnd") != nil || count == 2 && clerk.params("Clnt") != nil && clerk.params("[]string") != nil {
		offer(p, server, "OfferStore", "StartKVServer, MakeClerk")
	}
}

// offer calls a function of the runtime with these arguments, followed by labrpc's constructors.
func offer(p *Package, constructor *labFunc, function, arguments string) {
	if !p.Simulated || !hasCourseNetwork(p) {
		return
	}
	// The type of the first parameter shows under which name the file imports labrpc.
	ast.Inspect(constructor.Type.Params.List[0].Type, func(node ast.Node) bool {
		if end, ok := node.(*ast.SelectorExpr); ok {
			const call = "func init() { _ps.%s(%s, %s.MakeNetwork, %[3]s.MakeServer, %[3]s.MakeService) }"
			constructor.file.Append(fmt.Sprintf(call, function, arguments, types.ExprString(end.X)))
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
