// Makes examples tests. An example has no *testing.T, so a hook in package testing reports its verdict.

package main

import (
	"fmt"
	"go/ast"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

var exampleVerdict = regexp.MustCompile(`if fail != "" \|\| !finished`)

const exampleHook = `
//go:linkname peerscopeOnExampleEnd peerscope.onExampleEnd
var peerscopeOnExampleEnd func(failure string)
`

// hookExamples adds package testing's file for examples, with the hook, to files. The lines keep their numbers.
func hookExamples(goroot string, files map[string][]byte) {
	path := filepath.Join(goroot, "src/testing/example.go")
	if source, _ := os.ReadFile(path); exampleVerdict.Match(source) {
		source = exampleVerdict.ReplaceAll(source, []byte(`if peerscopeOnExampleEnd != nil { peerscopeOnExampleEnd(fail) }; $0`))
		files[path] = append(packageClause.ReplaceAll(source, []byte(`$0; import _ "unsafe"`)), exampleHook...)
	}
}

// example instruments d if it is an example that `go test` runs.
func (in *instrumenter) example(d *ast.FuncDecl) {
	position, isRun := in.pkg.testPositions[in.function]
	if isRun && d.Recv == nil && strings.HasPrefix(in.function, "Example") {
		in.prepend(d.Body.Lbrace+1, fmt.Sprintf("defer _ps.Example(%s, %d, %q).Return();", in.Site(d.Pos()), position, in.function))
	}
}
