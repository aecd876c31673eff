package sockets

import (
	"testing"
	"time"
)

// commit submits a command to whichever of two nodes leads, and waits until both have committed it.
func commit(t *testing.T, command string, a, b *Node) {
	t.Helper()
	for round := 0; round < 1000; round++ {
		if a.Committed(command) && b.Committed(command) {
			return
		}
		if round%10 == 0 && !a.Submit(command) {
			b.Submit(command)
		}
		time.Sleep(tick)
	}
	t.Fatalf("%q was not committed", command)
}

// Node 0 misses an entry, and is the first to campaign once it is back and the leader is gone.
func TestStaleCandidate(t *testing.T) {
	network := NewNetwork()
	defer network.Close()
	network.Isolate(0)
	var nodes [3]*Node
	for id, timeout := range []time.Duration{7 * tick, 20 * tick, 50 * tick} {
		nodes[id] = NewNode(id, []int{(id + 1) % 3, (id + 2) % 3}, network, timeout)
		defer nodes[id].Stop()
		if err := network.Serve(nodes[id]); err != nil {
			t.Fatal(err)
		}
	}
	commit(t, "first", nodes[1], nodes[2])
	network.Isolate(1)
	commit(t, "second", nodes[0], nodes[2])
}
