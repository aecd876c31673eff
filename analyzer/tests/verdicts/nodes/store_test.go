//go:build peerscope

package a

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"peerscope/nodes"
)

// system calls the function at each start.
func system(onStart func(n *nodes.Node)) nodes.System {
	return nodes.System{
		Start: func(n *nodes.Node) {
			onStart(n)
			Serve(fmt.Sprint(n.ID), n.Addr(0))
		},
		Put: func(n *nodes.Node, key, value string) error {
			if name, err := Fetch(n.Addr(0), "name"); err == nil && name != fmt.Sprintf("%d%[1]d", n.ID) {
				panic("a node serves the handlers of another")
			}
			_, err := Fetch(n.All[0].Addr(0), key+"?"+value)
			return err
		},
		Get: func(n *nodes.Node, key string) (string, error) { return Fetch(n.All[0].Addr(0), key) },
	}
}

func TestMachines(t *testing.T) {
	var restarts [3]atomic.Int64
	nodes.Scenario(t, system(func(n *nodes.Node) {
		restarts[n.ID].Store(int64(n.Restarts))
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		context.AfterFunc(ctx, func() {
			if cancel(); restarts[n.ID].Load() != int64(n.Restarts) {
				panic("a timer has outlived its node")
			}
		})
	}))
}

func TestWrongAdapter(t *testing.T) {
	s := system(func(*nodes.Node) {})
	s.Put = func(*nodes.Node, string, string) error { return errors.New("wrong port") }
	nodes.Scenario(t, s)
}

func TestClientExits(t *testing.T) {
	s := system(func(*nodes.Node) {})
	s.Put = func(*nodes.Node, string, string) error { os.Exit(3); return nil }
	nodes.Scenario(t, s)
}

func TestIncomplete(t *testing.T) { nodes.Scenario(t, nodes.System{}) }

func TestStalls(t *testing.T) {
	nodes.Scenario(t, system(func(n *nodes.Node) {
		if n.Restarts > 0 {
			go Stall()
		}
	}))
}

func TestDisagrees(t *testing.T) {
	nodes.Scenario(t, system(func(n *nodes.Node) { n.Applied(1, fmt.Sprint("start ", n.Restarts)) }))
}

func TestWithoutCrashes(t *testing.T) {
	s := system(func(n *nodes.Node) { n.Applied(1, fmt.Sprint("start ", n.Restarts)) })
	s.Without = []nodes.Fault{nodes.Crashes}
	nodes.Scenario(t, s)
}

func TestLeaders(t *testing.T) {
	nodes.Scenario(t, system(func(n *nodes.Node) { NewRaft().Lead(fmt.Sprint("node", n.ID)) }))
}
