//go:build peerscope

package main

import (
	"testing"

	"peerscope/nodes"
)

func TestScenario(t *testing.T) {
	nodes.Scenario(t, nodes.System{
		Start: func(n *nodes.Node) {
			cluster := n.All[0].Addr(0) + "," + n.All[1].Addr(0) + "," + n.All[2].Addr(0)
			n.Main(main, "-listen", n.Addr(0), "-cluster", cluster, "-data", n.Dir)
		},
		Put: func(n *nodes.Node, key, value string) error { return Put(n.Addr(0), key, value) },
		Get: func(n *nodes.Node, key string) (string, error) { return Get(n.Addr(0), key) },
	})
}
