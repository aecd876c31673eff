// Hands a lab's Raft, key/value service or sharded service to the driver of scenarios in the runtime.

package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// courseInterfaces has the packages on which a search runs scenarios, by their names, and what the driver needs of each.
var courseInterfaces = map[string]string{
	"raft":    "`Raft`, `GetState`, `Make` and `ApplyMsg`",
	"kvraft":  "`StartKVServer` and `MakeClerk`",
	"raftkv":  "`StartKVServer` and `MakeClerk`",
	"shardkv": "constructors of servers, clerks and the controller",
}

// reportMissingScenarios makes the tests of a lab record why its scenarios cannot run. It adds a test file, so that the
// packages that import this one do not record that too.
func (r *rewriter) reportMissingScenarios() {
	const file = "package %s\n\nimport _ps %q\n\nfunc init() { _ps.Unchecked(nil, \"scenarios\", %q) }\n"
	for _, pkg := range r.packages {
		if !r.simulated || !isTestedLabPart(pkg) {
			continue
		}
		if gap := r.scenarioGap(pkg); gap != "" {
			r.files[filepath.Join(pkg.Dir, "peerscope_no_scenarios_test.go")] = fmt.Appendf(nil, file, pkg.Name, runtimePath, gap)
		}
	}
}

func isTestedLabPart(pkg *listing) bool {
	isOfCourse := func(imported string) bool { return listed("labrpc tester1", path.Base(imported)) }
	usesCourse := slices.ContainsFunc(concat(pkg.Imports, pkg.TestImports), isOfCourse)
	hasTests := len(pkg.TestGoFiles)+len(pkg.XTestGoFiles) > 0
	return courseInterfaces[pkg.Name] != "" && usesCourse && hasTests
}

func (r *rewriter) scenarioGap(pkg *listing) string {
	const remedy = ", or pass `--scenarios never`"
	switch {
	case !slices.Contains(r.withScenarios, pkg):
		const gap = "scenarios for package %s, because its interface is not recognized; keep the course's %s"
		return fmt.Sprintf(gap, pkg.ImportPath, courseInterfaces[pkg.Name]) + remedy
	case r.hasUnknownNetwork:
		return "the faults of single messages in scenarios, because labrpc is not recognized; restore the course's labrpc.go" + remedy
	}
	return ""
}

// importsDrivableRaft reports whether pkg imports a Raft that has scenarios, directly or through other packages.
func (r *rewriter) importsDrivableRaft(pkg *listing) bool {
	return slices.ContainsFunc(r.all, func(imported *listing) bool {
		if !slices.Contains(pkg.Imports, imported.ImportPath) {
			return false
		}
		return imported.Name == "raft" && slices.Contains(r.withScenarios, imported) || r.importsDrivableRaft(imported)
	})
}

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

// noteStrictTester tells the runtime if the lab's tester expects each index exactly once, as those since 2022 do. That of
// 2021 ignores an entry that it already has.
func noteStrictTester(p *Package) {
	isStrict := false
	for _, fn := range labFuncs(p) {
		ast.Inspect(fn.Body, func(node ast.Node) bool {
			text, ok := node.(*ast.BasicLit)
			isStrict = isStrict || ok && strings.Contains(text.Value, "apply out of order, expected index")
			return fn.isTester()
		})
	}
	if isStrict {
		p.Files[0].Append("func init() { _ps.TesterForbidsRepeats() }")
	}
}

// watchGlobals lets a batch of scenarios end when one of them has changed a package-level variable of the solution.
func watchGlobals(p *Package) {
	for _, f := range p.Files {
		isOfTester := f.isTest() || listed("config.go test.go", filepath.Base(f.Path))
		if names := variablesOf(f); len(names) > 0 && !isOfTester {
			f.Append(fmt.Sprintf("func init() { _ps.WatchGlobals(%q, &%s) }", p.Path, strings.Join(names, ", &")))
		}
	}
}

func variablesOf(f *File) (names []string) {
	for _, decl := range f.AST.Decls {
		group, ok := decl.(*ast.GenDecl)
		if !ok || group.Tok != token.VAR {
			continue
		}
		for _, spec := range group.Specs {
			for _, name := range spec.(*ast.ValueSpec).Names {
				if name.Name != "_" {
					names = append(names, name.Name)
				}
			}
		}
	}
	return names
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

// shardPart is a constructor that the driver needs for a sharded service.
type shardPart struct {
	role, packages, function string
	params                   []int // How many parameters it has in the course's editions.
}

var (
	networkParts = []shardPart{
		{"network", "labrpc", "MakeNetwork", []int{0}},
		{"server", "labrpc", "MakeServer", []int{0}},
		{"service", "labrpc", "MakeService", []int{1}},
	}
	partsUntil2024 = []shardPart{
		{"peer", "shardkv", "StartServer", []int{7}},
		{"controller", "shardctrler shardmaster", "StartServer", []int{3}},
		{"admin", "shardctrler shardmaster", "MakeClerk", []int{1}},
	}
	partsSince2025 = []shardPart{
		{"peer", "shardgrp", "StartServerShardGrp", []int{5}},
		{"controller", "kvsrv", "StartKVServer", []int{4, 5}},
		{"admin", "shardctrler", "MakeShardCtrler", []int{1}},
		{"config", "shardcfg", "MakeShardConfig", []int{0}},
	}
)

func (part shardPart) isIn(p *types.Package) bool {
	function, ok := p.Scope().Lookup(part.function).(*types.Func)
	if !ok || !listed(part.packages, p.Name()) {
		return false
	}
	sig := function.Type().(*types.Signature)
	return sig.TypeParams() == nil && slices.Contains(part.params, sig.Params().Len())
}

func (part shardPart) isReachable(p *types.Package, depth int) bool {
	for _, imported := range p.Imports() {
		if depth > 0 && part.isReachable(imported, depth-1) {
			return true
		}
	}
	return part.isIn(p)
}

func hasParts(p *Package, design []shardPart) bool {
	isMissing := func(part shardPart) bool { return !part.isReachable(p.Types, 2) }
	return !slices.ContainsFunc(networkParts, isMissing) && !slices.ContainsFunc(design, isMissing)
}

// offerShardScenarios lets each package offer its own parts, because the package with the tests does not import them all.
func offerShardScenarios(p *Package) {
	const call = "func init() { _ps.OfferPart(%q, %s) }"
	for _, parts := range [][]shardPart{networkParts, partsUntil2024, partsSince2025} {
		for _, part := range parts {
			if part.isIn(p.Types) {
				p.Files[0].Append(fmt.Sprintf(call, part.role, part.function))
			}
		}
	}
	// The search also recognizes a sharded service by its folder.
	clerk := shardPart{packages: p.Name, function: "MakeClerk", params: []int{2}}
	if !strings.HasPrefix(path.Base(p.Path), "shardkv") || !clerk.isIn(p.Types) {
		return
	}
	if hasParts(p, partsUntil2024) || hasParts(p, partsSince2025) {
		p.Files[0].Append("func init() { _ps.OfferShards(MakeClerk) }")
		p.hasScenarios = true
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
