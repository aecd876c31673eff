//go:build peerscope

package a

import (
	"os"
	"syscall"
	"testing"

	"peerscope/nodes"
)

// TestOutlivesInC has a thread of a node that writes after its scenario. The test keeps its own working directory.
func TestOutlivesInC(t *testing.T) {
	home, _ := syscall.Getwd()
	values := map[string]string{}
	nodes.Scenario(t, nodes.System{
		Nodes:     1,
		InProcess: true,
		Without:   []nodes.Fault{nodes.PowerLoss},
		Start:     func(n *nodes.Node) { StartFlusher(); n.State = true },
		Put:       func(_ *nodes.Node, key, value string) error { values[key] = value; return nil },
		Get:       func(_ *nodes.Node, key string) (string, error) { return values[key], nil },
	})
	if err := os.Chdir("/"); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat("app.db"); err == nil {
		t.Fatal("the test has not left its directory")
	}
	if err := os.Chdir(home); err != nil {
		t.Fatal(err)
	}
	FinishFlusher()
	if data, err := os.ReadFile("app.db"); len(data) == 0 {
		t.Fatal("the test cannot read its file:", err)
	}
	if now, _ := syscall.Getwd(); now != home {
		t.Fatal("the test has moved to", now)
	}
}
