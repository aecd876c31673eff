package main

import "testing"

func TestOnlyTheTagAndTheImportOfNodesChange(t *testing.T) {
	for before, after := range map[string]string{
		"//go:build linux && !peerscope": "//go:build linux && !gc",
		"//go:build peerscope_other":     "//go:build peerscope_other",
		`import "peerscope/nodes"`:       `import nodes "peerscope.local/rt"`,
		`import n "peerscope/nodes"`:     `import n "peerscope.local/rt"`,
		`	"peerscope.local/nodes"`:       `	nodes "peerscope.local/rt"`,
		`	print("peerscope/nodes")`:      `	print("peerscope/nodes")`,
	} {
		if got := withNodes(before); got != after {
			t.Errorf("%s becomes %s", before, got)
		}
	}
}
