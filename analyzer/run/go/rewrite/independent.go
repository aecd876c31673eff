// Decides whether each test of a package can run in a process of its own.

package main

import (
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// The list of tests is made without the build tags that -race and the sanitizers add.
var sanitizerConstraint = regexp.MustCompile(`(?m)^//\s*(go:|\+)build .*\b(race|msan|asan)\b`)

// hasIndependentTests reports whether testNames lists all that `go test` runs, and the test files show no way in which
// one test affects another. State that changes through a call, or in a file, is not seen here.
func hasIndependentTests(pkg *listing) bool {
	isBuilt := map[string]bool{}
	for _, name := range concat(pkg.TestGoFiles, pkg.XTestGoFiles) {
		isBuilt[name] = true
	}
	entries, err := os.ReadDir(pkg.Dir)
	for _, entry := range entries {
		if !strings.HasSuffix(entry.Name(), "_test.go") {
			continue
		}
		source, err := os.ReadFile(filepath.Join(pkg.Dir, entry.Name()))
		if err != nil || sanitizerConstraint.Match(source) || isBuilt[entry.Name()] && needsOneProcess(source) {
			return false
		}
	}
	return err == nil
}

func needsOneProcess(source []byte) (needs bool) {
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.ParseComments)
	if err != nil {
		return true
	}
	for _, example := range doc.Examples(file) {
		needs = needs || example.Output != "" || example.EmptyOutput
	}
	ast.Inspect(file, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.FuncDecl:
			needs = needs || n.Recv == nil && (n.Name.Name == "TestMain" || strings.HasPrefix(n.Name.Name, "Fuzz"))
			return n.Recv != nil || n.Name.Name != "init" && !strings.HasPrefix(n.Name.Name, "Benchmark")
		case *ast.AssignStmt:
			for _, target := range n.Lhs {
				needs = needs || n.Tok != token.DEFINE && isInPackageVariable(file, target)
			}
		case *ast.IncDecStmt:
			needs = needs || isInPackageVariable(file, n.X)
		case *ast.SelectorExpr:
			qualifier, _ := n.X.(*ast.Ident)
			changesProcess := qualifier != nil && qualifier.Name == "os" && listed("Setenv Unsetenv Clearenv Chdir", n.Sel.Name)
			needs = needs || changesProcess || n.Sel.Name == "Parallel"
		}
		return !needs
	})
	return needs
}

// isInPackageVariable reports whether the target of an assignment is a package variable, or is reached from one.
func isInPackageVariable(file *ast.File, target ast.Expr) bool {
	switch e := target.(type) {
	case *ast.Ident:
		// The parser resolves only the names that this file declares.
		return e.Name != "_" && (e.Obj == nil || e.Obj == file.Scope.Lookup(e.Name))
	case *ast.SelectorExpr:
		return isInPackageVariable(file, e.X)
	case *ast.IndexExpr:
		return isInPackageVariable(file, e.X)
	case *ast.StarExpr:
		return isInPackageVariable(file, e.X)
	case *ast.ParenExpr:
		return isInPackageVariable(file, e.X)
	}
	return false
}
