// Writes the manifest: a list of the project's packages and their tests. The peerscope command compares it with the
// traces, to find tests that ran but were not recorded.

package main

import (
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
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
}

func (r *rewriter) writeManifest() error {
	packages := []manifestPackage{}
	for _, pkg := range r.packages {
		packages = append(packages, manifestPackage{pkg.ImportPath, pkg.Dir, testNames(pkg), r.untraced[pkg], hasIndependentTests(pkg)})
	}
	manifest, _ := json.Marshal(map[string]interface{}{"packages": packages})
	return writeIfChanged(filepath.Join(r.out, "manifest.json"), manifest)
}

// testNames lists the functions that `go test` takes for tests.
func testNames(pkg *listing) []string {
	names := []string{}
	for _, file := range concat(pkg.TestGoFiles, pkg.XTestGoFiles) {
		tree, err := parser.ParseFile(token.NewFileSet(), filepath.Join(pkg.Dir, file), nil, parser.SkipObjectResolution)
		if err != nil {
			continue
		}
		for _, decl := range tree.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && fn.Recv == nil && fn.Name.Name != "TestMain" {
				rest, isTest := strings.CutPrefix(fn.Name.Name, "Test")
				if first, _ := utf8.DecodeRuneInString(rest); isTest && !unicode.IsLower(first) {
					names = append(names, fn.Name.Name)
				}
			}
		}
	}
	return names
}
