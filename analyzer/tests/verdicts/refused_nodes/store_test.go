//go:build peerscope

package a

import (
	"os/exec"
	"testing"

	"peerscope/nodes"
)

// scenario runs a store that is not under test. A node starts a child process once it has restarted this often.
func scenario(t *testing.T, restarts int) {
	values := map[string]string{}
	nodes.Scenario(t, nodes.System{
		Nodes: 1,
		Start: func(n *nodes.Node) {
			if n.Restarts >= restarts {
				exec.Command("true").Run()
			}
		},
		Put: func(_ *nodes.Node, key, value string) error { values[key] = value; return nil },
		Get: func(_ *nodes.Node, key string) (string, error) { return values[key], nil },
	})
}

func TestAtEachStart(t *testing.T) { scenario(t, 0) }

func TestAtRestarts(t *testing.T) { scenario(t, 1) }
