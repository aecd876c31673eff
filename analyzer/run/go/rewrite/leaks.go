// Adds two things to a build for finding leaked goroutines. A hook in runtime/pprof lets the tracing runtime ask the
// garbage collector (Go 1.26 and later) which goroutines can never wake. The functions that the user lists under
// intentional_waits are marked, so that their waits are not reported.

package main

import (
	"bytes"
	"fmt"
	"go/ast"
	"os"
	"path/filepath"
	"strings"
)

// Go lets only runtime/pprof call these.
var leakAnchors = []string{
	"runtime_goroutineLeakGC()", "defer goroutineLeakProfileLock.Unlock()",
	"func pprof_goroutineProfileWithLabels(p []profilerecord.StackRecord, labels []unsafe.Pointer) (n int, ok bool)",
	"func pprof_goroutineLeakProfileWithLabels(p []profilerecord.StackRecord, labels []unsafe.Pointer) (n int, ok bool)",
}

// A goroutine that uninstrumented code has started shares the label of its creator, so all with one label must leak.
const leakHook = `
//go:linkname peerscopeLeakedLabels peerscope.leakedLabels
var peerscopeLeakedLabels func() map[unsafe.Pointer]bool

func init() {
	labels := func(fetch func([]profilerecord.StackRecord, []unsafe.Pointer) (int, bool)) []unsafe.Pointer {
		for n, _ := fetch(nil, nil); ; {
			records, labels := make([]profilerecord.StackRecord, n+16), make([]unsafe.Pointer, n+16)
			var ok bool
			if n, ok = fetch(records, labels); ok {
				return labels[:n]
			}
		}
	}
	peerscopeLeakedLabels = func() map[unsafe.Pointer]bool {
		goroutineLeakProfileLock.Lock()
		defer goroutineLeakProfileLock.Unlock()
		runtime_goroutineLeakGC()
		count, leaked := map[unsafe.Pointer]int{}, map[unsafe.Pointer]bool{}
		for _, label := range labels(pprof_goroutineLeakProfileWithLabels) {
			count[label]++
			leaked[label] = true
		}
		if len(leaked) > 0 {
			for _, label := range labels(pprof_goroutineProfileWithLabels) {
				if count[label]--; count[label] < 0 {
					delete(leaked, label)
				}
			}
		}
		return leaked
	}
}
`

// leakProfile returns runtime/pprof's main file with the hook, or nothing if this Go cannot find leaks in the known way.
func leakProfile(goroot string) map[string][]byte {
	path := filepath.Join(goroot, "src/runtime/pprof/pprof.go")
	source, _ := os.ReadFile(path)
	for _, anchor := range leakAnchors {
		if !bytes.Contains(source, []byte(anchor)) {
			return map[string][]byte{}
		}
	}
	return map[string][]byte{path: append(source, leakHook...)}
}

const waitsKey = "intentional_waits"

// markedWaits has the names under waitsKey that were found.
var markedWaits = map[string]bool{}

// markWaits marks the goroutines that run a listed function, or a function literal that it starts.
func (in *instrumenter) markWaits(d *ast.FuncDecl) {
	name := d.Name.Name
	if d.Recv != nil && len(d.Recv.List) == 1 {
		owner, _, _ := strings.Cut(bareName(in.pkg.Info.TypeOf(d.Recv.List[0].Type)), "[")
		name = owner + "." + name
	}
	if !listed(in.pkg.Map[waitsKey], name) {
		return
	}
	markedWaits[name] = true
	in.prepend(d.Body.Lbrace+1, "_ps.MayWait();")
	ast.Inspect(d.Body, func(node ast.Node) bool {
		if spawn, ok := node.(*ast.GoStmt); ok {
			if literal, ok := spawn.Call.Fun.(*ast.FuncLit); ok {
				in.prepend(literal.Body.Lbrace+1, "_ps.MayWait();")
			}
		}
		return true
	})
}

func (r *rewriter) checkWaits() error {
	for _, name := range strings.Fields(r.overrides[waitsKey]) {
		if !markedWaits[name] && len(r.untraced) == 0 {
			return fmt.Errorf("peerscope.toml: `%s` under [go] names %q, which is no function of this project; expected FUNCTION or TYPE.METHOD", waitsKey, name)
		}
	}
	return nil
}
