// Raises the language version of a rewritten file to Go 1.21 if it is lower, because the inserted code uses generics.

package main

import (
	"go/ast"
	"go/build/constraint"
	"go/token"
	"strings"
)

// allowGenerics raises the file's language version to 1.21 if it is lower, by adding that to its build constraints.
// Version 1.22 would change the scope of loop variables.
//
// The constraint needs a line of its own. A //line directive cannot restore the numbering after it, because Go 1.22
// to 1.24 then give every loop the new scope. The header's comments make room instead.
func (f *File) allowGenerics(language int) {
	var all constraint.Expr = &constraint.TagExpr{Tag: "go1.21"}
	directives := ""
	for _, group := range f.AST.Comments {
		for _, comment := range group.List {
			if comment.Pos() > f.AST.Package {
				break
			}
			if expr, err := constraint.Parse(comment.Text); err == nil {
				all = &constraint.AndExpr{X: all, Y: expr}
				if minor := minorVersion(constraint.GoVersion(expr)); minor > 0 && minor < language {
					language = minor
				}
			} else if strings.HasPrefix(comment.Text, "//go:debug ") || strings.HasPrefix(comment.Text, "//line ") {
				directives += comment.Text + "\n"
			}
		}
	}
	if language >= 21 {
		return
	}
	header := "//go:build " + all.String() + "\n" + directives
	f.Replace(f.tokens.Pos(0), f.AST.Package, header)
	if strings.Count(header, "\n") >= f.line(f.AST.Package) {
		f.removeLineBreak()
	}
}

// removeLineBreak joins the line of the package clause with the next one. If that one starts with a comment, which may
// be a directive or a cgo preamble, it removes the first empty line between declarations instead.
func (f *File) removeLineBreak() {
	nodes := []ast.Node{f.AST.Name}
	for _, decl := range f.AST.Decls {
		nodes = append(nodes, decl)
	}
	for i, node := range nodes[:len(nodes)-1] {
		between := string(f.Src[f.tokens.Offset(node.End()):f.tokens.Offset(nodes[i+1].Pos())])
		rest, next, found := strings.Cut(between, "\n")
		if found && !strings.Contains(rest, "/*") && !strings.HasPrefix(strings.TrimLeft(next, " \t"), "/") {
			f.add(node.End(), node.End()+token.Pos(len(rest)+1), ";", [3]int{replacingEdit, 0, len(f.edits)})
			return
		}
	}
}
