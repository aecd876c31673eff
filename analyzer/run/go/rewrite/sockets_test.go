//go:build go1.22 && linux

package main

import (
	"net"
	"reflect"
	"strings"
	"testing"
)

func TestSimulatedSocketsBehaveLikeTheKernels(t *testing.T) {
	f := &fixture{t: t, dir: "testdata/sockets"}
	want, _, ok := strings.Cut(f.output(nil, "test"), "PASS\n")
	if !ok || strings.Count(want, "\n") < 50 {
		t.Fatal(want)
	}
	run := simulatedBinaryOf(t, f.dir)
	for _, seed := range []string{"1", "2", "3"} {
		if got, _ := run("PEERSCOPE_SEED=" + seed); got != want+"PASS\n" {
			t.Fatalf("seed %s:\n%s\nbut on the kernel:\n%s", seed, got, want)
		}
	}
	_, events := run("PEERSCOPE_SEED=1", "-test.run=Proxy/tcp|Datagrams|HTTPS")
	if _, again := run("PEERSCOPE_SEED=1 GOGC=10", "-test.run=Proxy/tcp|Datagrams|HTTPS"); !reflect.DeepEqual(events, again) {
		t.Error("the events depend on the collector")
	}

	real, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer real.Close()
	out, _ := run("PEERSCOPE_SEED=1 DIAL="+real.Addr().String(), "-test.run=Dial")
	if !strings.Contains(out, "cannot simulate: the program connects to a socket of another process") {
		t.Error(out)
	}
}

func TestSimulatedSocketsHaveNoRaces(t *testing.T) {
	skipIfShort(t)
	if out, _ := simulatedBinaryOf(t, "testdata/sockets", "-race")("PEERSCOPE_SEED=1"); !strings.HasSuffix(out, "\nPASS\n") {
		t.Error(out)
	}
}

func TestWritesBetweenServersAreMessages(t *testing.T) {
	f := &fixture{t: t, dir: "testdata/messages"}
	_, events := simulatedBinaryOf(t, f.dir)("PEERSCOPE_SEED=1")
	// The test itself is no peer.
	expectEvents(t, events, 2, traceEvent{"kind": "msg.send", "method": "TCP"})
	for _, pattern := range []traceEvent{
		{"kind": "msg.send", "context": "TestChain//s0", "to": "s1", "bytes": "6", "src": f.lineOf("messages_test.go", "Fprint(next")},
		{"kind": "msg.recv", "context": "TestChain//s1", "from": "s0"},
		{"kind": "msg.send", "context": "TestChain//s1", "to": "s0", "bytes": "4"},
		{"kind": "msg.recv", "context": "TestChain//s0", "from": "s1"},
	} {
		expectEvents(t, events, 1, pattern)
	}
}
