// Writes the manifest: a list of the project's packages and their tests. The peerscope command compares it with the
// traces, to find tests that ran but were not recorded.

package main

import (
	"encoding/json"
	"go/ast"
	"go/doc"
	"go/parser"
	"path/filepath"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

type manifestPackage struct {
	Path     string   `json:"path"`
	Dir      string   `json:"dir"`
	Tests    []string `json:"tests"`
	Untraced string   `json:"untraced"`
	// Each test can run in a process of its own.
	Independent bool `json:"independent"`
	// It has a Raft or a service that our scenarios can drive.
	Scenarios bool `json:"scenarios"`
	// It has such a service, and they can drive its Raft too.
	RaftScenarios bool `json:"raft_scenarios"`
	// The directories of the imported packages that belong to the project.
	Imports     []string `json:"imports"`
	TestImports []string `json:"test_imports"`
}

func (r *rewriter) writeManifest() error {
	directoryOf := map[string]string{}
	for _, pkg := range r.all {
		directoryOf[pkg.ImportPath] = pkg.Dir
	}
	directories := func(imports ...[]string) (all []string) {
		for _, path := range concat(imports...) {
			if dir, ok := directoryOf[path]; ok {
				all = append(all, dir)
			}
		}
		return all
	}
	packages := []manifestPackage{}
	for _, pkg := range r.all {
		hasScenarios := slices.Contains(r.withScenarios, pkg)
		packages = append(packages, manifestPackage{
			Path:          pkg.ImportPath,
			Dir:           pkg.Dir,
			Tests:         testNames(pkg),
			Untraced:      r.untraced[pkg],
			Independent:   hasIndependentTests(pkg),
			Scenarios:     hasScenarios,
			RaftScenarios: hasScenarios && r.importsDrivableRaft(pkg),
			Imports:       directories(pkg.Imports),
			TestImports:   directories(pkg.TestImports, pkg.XTestImports),
		})
	}
	manifest, _ := json.Marshal(map[string]interface{}{"packages": packages})
	return writeIfChanged(filepath.Join(r.out, "manifest.json"), manifest)
}

// testNames lists the functions that `go test` runs, in its order: tests, fuzz tests, and examples with an output.
func testNames(pkg *listing) []string {
	tests := []string{}
	var fuzzTests, examples []string
	for _, file := range concat(pkg.TestGoFiles, pkg.XTestGoFiles) {
		tree, err := parseSource(filepath.Join(pkg.Dir, file), parser.ParseComments)
		if err != nil {
			continue
		}
		for _, decl := range tree.Decls {
			switch fn, ok := decl.(*ast.FuncDecl); {
			case !ok || fn.Recv != nil || fn.Name.Name == "TestMain":
			case startsWithWord(fn.Name.Name, "Test"):
				tests = append(tests, fn.Name.Name)
			case startsWithWord(fn.Name.Name, "Fuzz"):
				fuzzTests = append(fuzzTests, fn.Name.Name)
			}
		}
		for _, example := range doc.Examples(tree) {
			if example.Output != "" || example.EmptyOutput {
				examples = append(examples, "Example"+example.Name)
			}
		}
	}
	return append(append(tests, fuzzTests...), examples...)
}

func startsWithWord(name, word string) bool {
	rest, ok := strings.CutPrefix(name, word)
	first, _ := utf8.DecodeRuneInString(rest)
	return ok && !unicode.IsLower(first)
}
