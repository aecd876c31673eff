//go:build go1.22 && linux

package main

import "testing"

func TestSlogGivesANodeOnePeer(t *testing.T) {
	_, events := binaryOf(t, "testdata/slogged", options{simulated: true})("PEERSCOPE_SEED=1")
	expectEvents(t, events, 3, traceEvent{"topic": "log", "context": "TestListenerFirst//s0"})
	expectEvents(t, events, 0, traceEvent{"context": "TestListenerFirst//5"})
	expectEvents(t, events, 4, traceEvent{"topic": "log", "context": "TestLineFirst//5"})
	expectEvents(t, events, 0, traceEvent{"context": "TestLineFirst//s0"})
	expectEvents(t, events, 2, traceEvent{"args": "peer:5,log:[1 2]"})
}
