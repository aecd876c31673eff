package main

import (
	"fmt"
	"testing"
)

const taskTypes = `package task
const ( Map = iota; Reduce; Wait )
const ( Few = 1; Many = 2; Same = 2 )
type Phase int
const ( Early Phase = iota; Late )
type Term int
const ( NoTerm Term = 0; FirstTerm Term = 1 )
type Inner struct{ Stored int }
type Reply struct {
	Kind, Tries, Compared, Single, Ambiguous, Literal, Parsed, Dynamic, Elsewhere int
	Phase Phase
	Term Term
	Inner Inner
}
func (r *Reply) Reset() { r.Elsewhere = Map; r.Elsewhere = Reduce }
`

const taskProgram = `package main
import ("fmt"; "net"; "net/rpc"; . "m/task")
type Boss struct{ states map[string]int }
func next(isDone bool) (int, bool) { if isDone { return Wait, true }; return Map, false }
func (b *Boss) Ask(id *int, r *Reply) error {
	r.Kind, _ = next(true)
	b.states["a"] = Reduce
	r.Inner = Inner{b.states["a"]}
	r.Phase++
	r.Term++
	if r.Tries = Few; r.Tries != Many { r.Tries++ }
	if r.Compared == Map || r.Compared == Wait { r.Single = Many }
	for _, r.Ambiguous = range []int{Map, Few, Many, Same} {}
	for _, r.Literal = range []int{Map, Reduce, Wait, 2} {}
	if fmt.Sscan("1", &r.Parsed); r.Parsed != Few { r.Parsed = Many }
	set := func(n int) { r.Dynamic = n }
	if set(len(b.states)); r.Dynamic == Few { r.Dynamic = Many }
	r.Elsewhere = len("a" + fmt.Sprint())
	return nil
}
func main() {
	near, far := net.Pipe()
	rpc.Register(&Boss{map[string]int{"b": Map}})
	go rpc.ServeConn(far)
	println(rpc.NewClient(near).Call("Boss.Ask", 0, &Reply{}) == nil)
}`

func TestOnlyEnumerationsGetTheNamesOfConstants(t *testing.T) {
	files := map[string]string{"go.mod": "module m\ngo 1.15\n", "m.go": taskProgram, "task/task.go": taskTypes}
	f := &fixture{t: t, dir: writeSources(t, t.TempDir(), files), out: t.TempDir()}
	f.options.overrides = map[string]string{rpcValuesKey: "true"}
	f.rewrite()
	const numbers = "Kind:2,Tries:2,Compared:0,Single:2,Ambiguous:2,Literal:2,Parsed:1,Dynamic:2,Elsewhere:1,Phase:1,Term:1,Stored:1"
	args := fmt.Sprintf("method:Boss.Ask,reply:%s,constants:Kind:Wait,Phase:Late,Stored:Reduce", numbers)
	expectEvents(t, f.sameOutput(), 2, traceEvent{"args": args})
}
