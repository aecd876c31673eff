// Collects text edits to a source file and applies them. No edit changes a line number, so compiler errors, stack
// traces and findings point at the right line of the user's original file.

package main

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"hash/fnv"
	"path/filepath"
	"sort"
	"strings"
	"unicode"
)

// Package is a type-checked package with its in-package test files.
type Package struct {
	inNodes          bool // The nodes of a scenario link it.
	Path, Name, Dir  string
	Fset             *token.FileSet
	Files            []*File
	Types            *types.Package
	Info             *types.Info
	Map              map[string]string // The -map options.
	Quiet            bool              // Instrument only go statements, tests and exits.
	Simulated        bool
	rpcValues        bool // Record the contents of net/rpc and HTTP calls.
	constants        *constantUses
	testPositions    map[string]int
	mapping          []string
	hasScenarios     bool
	isUnknownNetwork bool
	goroot           string
}

// packageHook edits each package before the general instrumentation, dependencies first.
var packageHook func(p *Package)

// Gap reports a coverage gap whenever a program with this package starts.
func (p *Package) Gap(pos token.Pos, text string) { p.callAtStart(pos, "Gap", fmt.Sprintf("%q", text)) }

// UnrecognizedRaft records the gap for a type that looks like Raft's state, but is not recorded.
func (p *Package) UnrecognizedRaft(pos token.Pos, text string) {
	p.callAtStart(pos, "GapOfKind", fmt.Sprintf(`"unrecognized-raft", %q`, text))
}

// callAtStart makes the package call a function of the runtime, with the site of pos before the other arguments.
func (p *Package) callAtStart(pos token.Pos, function, arguments string) {
	file, site := p.Files[0], "nil"
	for _, f := range p.Files {
		if f.tokens == p.Fset.File(pos) {
			file, site = f, f.Site(pos)
		}
	}
	file.Append(fmt.Sprintf("func init() { _ps.%s(%s, %s) }", function, site, arguments))
}

// Mapping adds a line to the output of -print-mapping.
func (p *Package) Mapping(line string) { p.mapping = append(p.mapping, line) }

// File is a source file and its pending edits. Inserted code refers to the runtime as _ps.
type File struct {
	Path     string
	AST      *ast.File
	Src      []byte
	tokens   *token.File
	relative string
	edits    []edit
	appended []string
	copies   []func() // They append copies of edited code, so they run after all passes.
}

// The order of edits at the same offset.
const (
	closingEdit = iota
	insertingEdit
	openingEdit
	replacingEdit
)

type edit struct {
	from, to int
	order    [3]int
	text     string
}

func (f *File) add(from, to token.Pos, text string, order [3]int) {
	f.edits = append(f.edits, edit{f.tokens.Offset(from), f.tokens.Offset(to), order, text})
}

// Insert adds text, which must not contain a newline.
func (f *File) Insert(pos token.Pos, text string) {
	f.add(pos, pos, text, [3]int{insertingEdit, 0, len(f.edits)})
}

// prepend is Insert, but precedes the other insertions at pos.
func (f *File) prepend(pos token.Pos, text string) {
	f.add(pos, pos, text, [3]int{insertingEdit, -1, len(f.edits)})
}

// Wrap surrounds a node. The first of several wraps of one node is the outermost.
func (f *File) Wrap(node ast.Node, before, after string) {
	size, n := int(node.End()-node.Pos()), len(f.edits)
	f.add(node.Pos(), node.Pos(), before, [3]int{openingEdit, -size, n})
	f.add(node.End(), node.End(), after, [3]int{closingEdit, size, -n})
}

// Replace substitutes text for a range. The newlines of the range follow the text.
func (f *File) Replace(from, to token.Pos, text string) {
	lines := bytes.Count(f.Src[f.tokens.Offset(from):f.tokens.Offset(to)], []byte("\n")) - strings.Count(text, "\n")
	for ; lines > 0; lines-- {
		text += "\n"
	}
	f.add(from, to, text, [3]int{replacingEdit, 0, len(f.edits)})
}

// Append adds declarations at the end of the file.
func (f *File) Append(decls string) { f.appended = append(f.appended, decls) }

// Text returns the original source of a node.
func (f *File) Text(node ast.Node) string {
	return string(f.Src[f.tokens.Offset(node.Pos()):f.tokens.Offset(node.End())])
}

func (f *File) line(pos token.Pos) int { return f.tokens.PositionFor(pos, false).Line }

// Src0 returns "file:line", with the file relative to the -base directory.
func (f *File) Src0(pos token.Pos) string { return fmt.Sprintf("%s:%d", f.relative, f.line(pos)) }

// neverDelay keeps --provoke out of a function.
func (f *File) neverDelay(function ast.Node) {
	f.Append(fmt.Sprintf("func init() { _ps.NeverDelay(%q, %d, %d) }", f.relative, f.line(function.Pos()), f.line(function.End())))
}

// Site returns an expression of type *_ps.Site.
func (f *File) Site(pos token.Pos) string { return f.namedSite(pos, "") }

func (f *File) namedSite(pos token.Pos, name string) string {
	return fmt.Sprintf("_ps.At(%#x, %q, %q)", hashText(f.Src0(pos)+" "+name), f.Src0(pos), name)
}

func (f *File) isTest() bool { return strings.HasSuffix(filepath.Base(f.Path), "_test.go") }

func hashText(text string) uint64 {
	sum := fnv.New64a()
	sum.Write([]byte(text))
	return sum.Sum64()
}

// render applies the edits to a file of a package with this language version. It returns nil if there are none.
func (f *File) render(language int) ([]byte, error) {
	if len(f.edits)+len(f.appended) == 0 {
		return nil, nil
	}
	f.allowGenerics(language)
	f.prepend(f.AST.Name.End(), fmt.Sprintf("; import _ps %q", runtimePath))
	out, err := f.apply(0, len(f.Src))
	if err != nil {
		return nil, err
	}
	return fmt.Appendf(out, "\ntype _ = _ps.Site\n%s\n", strings.Join(f.appended, "\n")), nil
}

// Edited returns the source of a node with the edits so far. If they overlap, render reports it.
func (f *File) Edited(node ast.Node) []byte {
	out, _ := f.apply(f.tokens.Offset(node.Pos()), f.tokens.Offset(node.End()))
	return out
}

// apply returns a range of the source with the edits inside it.
func (f *File) apply(done, end int) ([]byte, error) {
	sort.Slice(f.edits, func(i, j int) bool {
		a, b := f.edits[i], f.edits[j]
		for k := range a.order {
			if a.from == b.from && a.order[k] != b.order[k] {
				return a.order[k] < b.order[k]
			}
		}
		return a.from < b.from
	})
	var out bytes.Buffer
	start := done
	for _, e := range f.edits {
		if e.from < start || e.to > end {
			continue
		}
		if e.from < done {
			return nil, fmt.Errorf("%s: overlapping edits", f.Src0(f.tokens.Pos(e.from)))
		}
		out.Write(f.Src[done:e.from])
		// Go needs no space after a keyword in `if(x)` or `return-x`, but it does before an inserted name.
		if e.text != "" && endsInKeyword(out.Bytes()) {
			out.WriteByte(' ')
		}
		out.WriteString(e.text)
		done = e.to
	}
	out.Write(f.Src[done:end])
	return out.Bytes(), nil
}

func endsInKeyword(source []byte) bool {
	isInName := func(r rune) bool { return r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r) }
	lastWord := source[len(bytes.TrimRightFunc(source, isInName)):]
	return token.IsKeyword(string(lastWord))
}
