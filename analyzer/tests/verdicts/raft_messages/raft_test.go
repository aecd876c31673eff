//go:build peerscope

package a

import (
	"testing"

	"peerscope/nodes"
)

func run(t *testing.T, bug string, without ...nodes.Fault) {
	nodes.Scenario(t, nodes.System{
		InProcess: true,
		Without:   without,
		Start: func(n *nodes.Node) {
			n.State = Open(n.ID, []string{n.All[0].Addr(0), n.All[1].Addr(0), n.All[2].Addr(0)}, bug)
		},
		Put: func(n *nodes.Node, key, value string) error {
			_, err := n.State.(*Raft).Submit(key, value)
			return err
		},
		Get: func(n *nodes.Node, key string) (string, error) { return n.State.(*Raft).Submit(key, "") },
	})
}

func TestCorrect(t *testing.T)     { run(t, "") }
func TestSkips(t *testing.T)       { run(t, "skips") }
func TestKeeps(t *testing.T)       { run(t, "keeps") }
func TestUnsynced(t *testing.T)    { run(t, "unsynced") }
func TestNeedsNoDisk(t *testing.T) { run(t, "unsynced", nodes.Crashes) }
