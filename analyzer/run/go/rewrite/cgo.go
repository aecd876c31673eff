// Lets the rewriter type-check packages that import "C", by resolving C names among the declarations that cgo
// generates.

package main

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/types"
	"os"
	"path/filepath"
	"reflect"
)

// resolveCgo makes config look up C.name among the declarations that cgo generates, and returns trees with those.
// Package types has no exported switch for that. Without it, the C names have invalid types.
func (l *loader) resolveCgo(pkg *listing, config *types.Config, trees []*ast.File) []*ast.File {
	generated, known := l.cgoTypes[pkg]
	if !known {
		generated = l.generatedByCgo(pkg)
		l.cgoTypes[pkg] = generated
	}
	usesCgo := reflect.ValueOf(config).Elem().FieldByName("go115UsesCgo")
	if generated == nil || usesCgo.Kind() != reflect.Bool {
		config.FakeImportC = true
		return trees
	}
	*(*bool)(usesCgo.Addr().UnsafePointer()) = true
	return append(trees, generated)
}

func (l *loader) generatedByCgo(pkg *listing) *ast.File {
	compiled, _ := goList(pkg.Dir, "-compiled", "-json=CompiledGoFiles", ".")
	for _, listed := range compiled {
		for _, path := range listed.CompiledGoFiles {
			if src, _ := os.ReadFile(path); filepath.IsAbs(path) && bytes.Contains(src, []byte("func _Cgo_ptr(")) {
				tree, _ := parser.ParseFile(l.fset, path, src, parser.ParseComments|parser.SkipObjectResolution)
				return tree
			}
		}
	}
	return nil
}

// isDeclaredByCgo reports whether a variable belongs to C, or to the code that cgo generates. A process has it only once.
func (l *loader) isDeclaredByCgo(v *types.Var) bool {
	for _, generated := range l.cgoTypes {
		if generated != nil && l.fset.File(generated.Package) == l.fset.File(v.Pos()) {
			return true
		}
	}
	return false
}
