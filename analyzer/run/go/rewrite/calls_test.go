//go:build go1.22 && linux

package main

import (
	"fmt"
	"strings"
	"testing"
)

// callsOf returns the events of each call in order.
func callsOf(events []traceEvent) map[string][]traceEvent {
	calls := map[string][]traceEvent{}
	for _, event := range events {
		if strings.HasPrefix(event["kind"], "rpc.") {
			calls[event["rpc"]] = append(calls[event["rpc"]], event)
		}
	}
	return calls
}

func TestSimulatedCallsArePaired(t *testing.T) {
	f := &fixture{t: t, dir: "testdata/calls"}
	run := simulatedBinaryOf(t, f.dir)
	for _, seed := range []string{"1", "2", "3"} {
		out, events := run("PEERSCOPE_SEED=" + seed)
		if !strings.HasSuffix(out, "PASS\n") || strings.Contains(fmt.Sprint(events), "secret") {
			t.Fatal(out, events)
		}
		expectEvents(t, events, 0, traceEvent{"topic": "coverage"})
		calls := callsOf(events)
		if len(calls) != 15+7+3+3 {
			t.Errorf("found %d calls", len(calls))
		}
		for _, steps := range calls {
			kinds, want := "", "send recv reply return "
			for _, step := range steps {
				kinds += strings.TrimPrefix(step["kind"], "rpc.") + " "
				if step["method"] != steps[0]["method"] || step["msg_term"] != steps[0]["msg_term"] {
					t.Errorf("the steps of different calls are paired: %v", steps)
				}
			}
			if steps[0]["method"] == "GET /slow" {
				want = "send recv return reply "
			}
			if kinds != want {
				t.Errorf("unexpected steps: %v", steps)
			}
		}
		for _, c := range []struct {
			count   int
			pattern traceEvent
		}{
			{9, traceEvent{"kind": "rpc.send", "method": "RequestVote", "last_index": "7", "src": f.lineOf("calls_test.go", "client.Go(")}},
			{9, traceEvent{"kind": "rpc.recv", "src": f.lineOf("calls_test.go", ") RequestVote(")}},
			{9, traceEvent{"kind": "rpc.return", "granted": "true", "context": "TestRPC//"}},
			{6, traceEvent{"kind": "rpc.return", "outcome": "error", "protocol": "net/rpc", "msg_term": ""}},
			{5, traceEvent{"kind": "rpc.recv", "context": "TestRPC//s1"}},
			{5, traceEvent{"kind": "rpc.recv", "context": "TestRPC//"}},
			{2, traceEvent{"kind": "rpc.recv", "method": "POST /proxied", "context": "TestHTTP//s0", "from": "s1"}},
			{1, traceEvent{"kind": "rpc.reply", "method": "POST /abort", "outcome": "error"}},
			{1, traceEvent{"kind": "rpc.return", "method": "GET /slow", "outcome": "timeout"}},
			{1, traceEvent{"kind": "rpc.reply", "method": "GET /201", "status": "201", "context": "TestHTTP2//s0"}},
			{1, traceEvent{"kind": "rpc.send", "context": "TestService//s0", "to": "s1"}},
			{2, traceEvent{"kind": "rpc.send", "context": "TestService//"}},
			{1, traceEvent{"kind": "chan.received", "outcome": "timeout", "context": "TestDeadline//"}},
			{1, traceEvent{"kind": "chan.recv", "serving": "true", "context": "TestDeadline//s0"}},
		} {
			expectEvents(t, events, c.count, c.pattern)
		}
	}
}

func TestRecordingCallsAddsNoRaces(t *testing.T) {
	skipIfShort(t)
	if out, _ := simulatedBinaryOf(t, "testdata/calls", "-race")("PEERSCOPE_SEED=1"); !strings.HasSuffix(out, "PASS\n") {
		t.Error(out)
	}
}
