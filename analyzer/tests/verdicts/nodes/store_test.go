//go:build peerscope

package a

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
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

// exits returns a system whose last node ends at its restart.
func exits(isMember bool) nodes.System {
	return system(func(n *nodes.Node) {
		if n.ID == 2 && n.Restarts > 0 {
			n.SetMember(isMember)
			n.Main(func() {})
		}
	})
}

func TestMemberExits(t *testing.T) { nodes.Scenario(t, exits(true)) }

func TestRemovedNodeExits(t *testing.T) { nodes.Scenario(t, exits(false)) }

func TestBusyLoop(t *testing.T) {
	nodes.Scenario(t, system(func(*nodes.Node) { go Poll(20_000) }))
}

// TestRedirect sends all reads on to node 1, which only knows the keys that are written once.
func TestRedirect(t *testing.T) {
	s := system(func(*nodes.Node) {})
	s.Get = func(n *nodes.Node, key string) (string, error) {
		if key[0] == 'k' {
			return Fetch(n.All[0].Addr(0), key)
		}
		Fetch(n.Addr(0), "name")
		return Fetch(n.All[1].Addr(0), key)
	}
	nodes.Scenario(t, s)
}

// TestFrames speaks HTTP/2, as gRPC does. Only the write of 11 bytes begins a DATA frame.
func TestFrames(t *testing.T) {
	const preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
	const settings, data = "\x00\x00\x00\x04\x00\x00\x00\x00\x00", "\x00\x00\x03\x00\x00\x00\x00\x00\x01"
	nodes.Scenario(t, system(func(n *nodes.Node) {
		if n.ID == 0 {
			listener := must(net.Listen("tcp", n.Addr(1)))
			go func() { io.Copy(io.Discard, must(listener.Accept())) }()
		} else if n.ID == 1 {
			connection := must(net.Dial("tcp", n.All[0].Addr(1)))
			for _, bytes := range []string{preface, settings, data + "ab", "c" + settings} {
				must(io.WriteString(connection, bytes))
			}
		}
	}))
}
