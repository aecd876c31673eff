//go:build go1.22 && linux

package main

import (
	"strings"
	"testing"
)

func TestSlogInASimulation(t *testing.T) {
	// The overlay for its nodes is global, and lives in the directory of this test.
	t.Cleanup(func() {
		kept.path = ""
		kept.Replace = nil
	})
	_, events := binaryOf(t, "testdata/slogged", options{simulated: true})("PEERSCOPE_SEED=1")
	expectEvents(t, events, 3, traceEvent{"topic": "log", "context": "TestListenerFirst//s0"})
	expectEvents(t, events, 0, traceEvent{"context": "TestListenerFirst//5"})
	expectEvents(t, events, 4, traceEvent{"topic": "log", "context": "TestLineFirst//5"})
	expectEvents(t, events, 0, traceEvent{"context": "TestLineFirst//s0"})
	expectEvents(t, events, 2, traceEvent{"args": "peer:5,log:[1 2]"})
	// Only a simulation reads maps, and structs with a lock.
	expectEvents(t, events, 2, traceEvent{"args": "state:table{data:map[9:[] 10:[a b] 11:[]]}"})

	// A node's output is recorded, except for the lines that already are.
	printed := []string{"in the same write", "after a disabled line", strings.Repeat("x", 400) + "[... not read]"}
	for _, text := range printed {
		expectEvents(t, events, 1, traceEvent{"topic": "output", "msg": text})
	}
	expectEvents(t, events, len(printed), traceEvent{"topic": "output"})
}
