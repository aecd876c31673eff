package main

import (
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"testing"
)

func TestHandoffs(t *testing.T) {
	const prelude = `package m
import "sync"
type node struct{ mu, other sync.Mutex }
type embeds struct{ sync.RWMutex }
var n node
var c bool
func probe() { n.mu.Lock() }
`
	fset := token.NewFileSet()
	config := types.Config{Importer: importer.ForCompiler(fset, "source", nil)}
	for source, expected := range map[string]bool{
		"func F() { go n.mu.Unlock() }":                                                          true,
		"func F() func() { n.mu.Lock(); return n.mu.Unlock }":                                    true,
		"func F() { n.mu.Lock(); go func() { defer n.mu.Unlock() }() }":                          true,
		"func F() { go g() }; func g() { h() }; func h() { n.mu.Unlock() }":                      true,
		"func F() { go func() { n.mu.Lock(); n.mu.Unlock(); n.mu.Unlock() }() }":                 true,
		"func F() { go g(&n.mu) }; func g(l sync.Locker) { l.Unlock() }":                         true,
		"func Open() { n.mu.Unlock() }":                                                          true,
		"func (n *node) open() { n.mu.Unlock() }; func F(i interface{ open() }) { go i.open() }": true,

		"func F() { go n.other.Unlock() }":                                               false,
		"func F(e *embeds) { go e.RUnlock() }":                                           false,
		"func F(l sync.Locker) { go l.Unlock() }":                                        false,
		"func F() { n.mu.Lock(); if c { n.mu.Unlock(); return }; n.mu.Unlock() }":        false,
		"func F() { n.mu.Lock(); defer func() { n.mu.Unlock() }(); F() }":                false,
		"func F() { if c { n.mu.Lock(); defer n.mu.Unlock() } }":                         false,
		"func F() { probe(); g(); n.mu.Unlock() }; func g() { n.mu.Unlock(); probe() }":  false,
		"func F() { probe(); switch { case c: n.mu.Unlock(); default: n.mu.Unlock() } }": false,
	} {
		tree, err := parser.ParseFile(fset, "m.go", prelude+source, 0)
		if err != nil {
			t.Fatal(err)
		}
		p := &Package{Files: []*File{{AST: tree}}, Info: newInfo()}
		if p.Types, err = config.Check("m", fset, []*ast.File{tree}, p.Info); err != nil {
			t.Fatal(err)
		}
		lock := tree.Decls[5].(*ast.FuncDecl).Body.List[0].(*ast.ExprStmt).X.(*ast.CallExpr).Fun.(*ast.SelectorExpr)
		if found := findHandoffs(p).includes(lock); found != expected {
			t.Errorf("%s: handoff is %t", source, found)
		}
	}
}

func TestRuntimeGoroutineIsInvisible(t *testing.T) {
	newFixture(t, writeSources(t, t.TempDir(), map[string]string{
		"go.mod": "module m\ngo 1.21\n",
		"m.go": `package main
import ("bytes"; "runtime"; "runtime/pprof"; "time")
func main() {
	for i := 0; i < 2; i++ {
		dump, profile := make([]byte, 1<<16), new(bytes.Buffer)
		dump = dump[:runtime.Stack(dump, true)]
		pprof.Lookup("goroutine").WriteTo(profile, 1)
		total, _ := profile.ReadString('\n')
		println(runtime.NumGoroutine(), bytes.Count(dump, []byte("\n\n")), total, bytes.Count(profile.Bytes(), []byte(" @ ")))
		time.Sleep(150 * time.Millisecond)
	}
}`,
	})).sameOutput()
}
