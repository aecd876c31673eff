package main

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestATestOfNodesIsBuiltForMacOSSoThatItCanBeRefused(t *testing.T) {
	skipIfShort(t)
	t.Setenv("GOOS", "darwin")
	t.Setenv("CGO_ENABLED", "0")
	// The rewriter runs once in a process, so it leaves its overlay of nodes in a global.
	t.Cleanup(func() { kept.path, kept.Replace = "", nil })
	f := &fixture{t: t, dir: "../../../../samples/go-store", out: t.TempDir(), options: options{simulated: true}}
	f.rewrite()
	if files := f.output(f.env, "list", "-f", "{{.TestImports}}"); !strings.Contains(files, "peerscope.local/rt") {
		t.Error("the test of nodes is missing:", files)
	}
	if out := f.output(f.env, "test", "-c", "-vet=off", "-o", filepath.Join(t.TempDir(), "store.test")); out != "" {
		t.Error(out)
	}
}

func TestOnlyTheTagAndTheImportOfNodesChange(t *testing.T) {
	for before, after := range map[string]string{
		"//go:build linux && !peerscope":  "//go:build linux && !gc",
		"//go:build peerscope_other":      "//go:build peerscope_other",
		`import "peerscope/nodes"`:        `import nodes "peerscope.local/rt"`,
		`import n "peerscope/nodes"`:      `import n "peerscope.local/rt"`,
		`	"peerscope.local/nodes"`:        `	nodes "peerscope.local/rt"`,
		`	print("peerscope/nodes")`:       `	print("peerscope/nodes")`,
		`import ("os";"peerscope/nodes")`: `import ("os";nodes "peerscope.local/rt")`,
	} {
		if got := withNodes(before); got != after {
			t.Errorf("%s becomes %s", before, got)
		}
	}
}
