//go:build go1.22

package main

import (
	"reflect"
	"strings"
	"testing"
)

func TestLinesOfDebugFunctions(t *testing.T) {
	f := &fixture{dir: "testdata/debuglines"}
	run := binaryOf(t, f.dir, options{simulated: true})
	out, printed := run("PEERSCOPE_SEED=1 PRINT=1", "-test.run=Lines")
	_, asked := run("PEERSCOPE_SEED=1 PEERSCOPE_LOG_VALUES=1", "-test.run=Lines")
	_, searched := run("PEERSCOPE_SEED=1", "-test.run=Lines")
	const took = "as Leader took &{Role:Follower Entries:[{Term:1 Command:a}]}"
	for source, texts := range map[string][3]string{
		`"as %v`:   {took, took, took},
		`"holds`:   {"holds [{1 a} {1 b} {2 c} {2 d}]", "holds [{1 a} {1 b} {2 c} {2 d}]", "holds [len 4]"},
		`"journal`: {`journal (1 "a")(1 "b")`, `journal (1 "a")(1 "b")`, `journal (1 "a")(1 "b")`},
		`"votes`:   {"votes map[1:false 2:true]", "votes map[1:false 2:true]", "votes <map[int]bool>"},
	} {
		for i, events := range [][]traceEvent{printed, asked, searched} {
			expectEvents(t, events, 1, traceEvent{"msg": texts[i], "topic": "VOTE", "level": "debug", "src": f.lineOf("lines_test.go", source)})
		}
		if !strings.Contains(out, " VOTE "+texts[0]+"\n") {
			t.Errorf("the program did not print %q:\n%s", texts[0], out)
		}
	}
	// A wrapper that is switched off never gets to its topic.
	forwarded := f.lineOf("lines_test.go", `"forwarded"`)
	expectEvents(t, printed, 1, traceEvent{"msg": "forwarded", "src": forwarded, "topic": "VOTE"})
	expectEvents(t, asked, 1, traceEvent{"msg": "forwarded", "src": forwarded, "topic": ""})
	expectEvents(t, printed, 1, traceEvent{"msg": "own prefix: late by 1s", "level": "warn", "topic": ""})
	expectEvents(t, asked, 1, traceEvent{"msg": "late by 1s", "level": "warn", "topic": ""})
	// A method that locks is called only by the program.
	expectEvents(t, printed, 1, traceEvent{"msg": "locking call 1"})
	expectEvents(t, asked, 1, traceEvent{"verdict": "pass"})
	for _, events := range [][]traceEvent{printed, asked, searched} {
		expectEvents(t, events, 7, traceEvent{"kind": "log"})
		for _, event := range events {
			delete(event, "msg")
		}
	}
	if !reflect.DeepEqual(asked, searched) {
		t.Errorf("the values change the run:\n%v\n%v", asked, searched)
	}
}

func TestEachPrintedLineIsAnEvent(t *testing.T) {
	f := &fixture{dir: "testdata/debuglines"}
	out, events := binaryOf(t, f.dir, options{simulated: true})("PEERSCOPE_SEED=1", "-test.run=Prints")
	if !strings.Contains(out, "two\n\nlines\n0 1 joined\n") {
		t.Errorf("the output has changed:\n%s", out)
	}
	for message, source := range map[string]string{"two": `"two`, "lines": `"two`, "0 1 joined": `"joined`, "red": "31mred"} {
		expectEvents(t, events, 1, traceEvent{"msg": message, "topic": "printed", "src": f.lineOf("lines_test.go", source)})
	}
	expectEvents(t, events, 1, traceEvent{"msg": "[w3] works"})
	expectEvents(t, events, 1, traceEvent{"msg": "silent", "topic": "VOTE"})
	expectEvents(t, events, 6, traceEvent{"kind": "log"})
}

func TestValuesOfASilentLineAreNoRace(t *testing.T) {
	skipIfShort(t)
	out, events := binaryOf(t, "testdata/debuglines", options{simulated: true}, "-race")("PEERSCOPE_SEED=1 PEERSCOPE_LOG_VALUES=1", "-test.run=Unguarded")
	if strings.Contains(out, "DATA RACE") {
		t.Error(out)
	}
	expectEvents(t, events, 1, traceEvent{"msg": "&{Follower [{1 <nil>}]} (1 %!q(<nil>)) <map[int]bool>"})
}

func TestLinesOfALabHaveTheirPeerAndTerm(t *testing.T) {
	const lines = `dbgLine("before"); rf.term++; dbgLine("after")
		done := make(chan bool); go func() { dbgLine("beside"); close(done) }(); <-done`
	const helper = `func dbgLine(format string, a ...interface{}) {}
		func init() { dbgLine("%v", struct{ inner struct{ n int } }{}) }`
	events := runEditedLab(t, "rf.term++", lines, "func Make(", helper+"\nfunc Make(")
	for message, term := range map[string]string{"before": "0", "after": "1", "beside": "1"} {
		expectEvents(t, events, 1, traceEvent{"msg": message, "term": term, "context": "TestSteps//0"})
	}
	// The braces of a message are escaped.
	expectEvents(t, events, 1, traceEvent{"msg": "{{{{0}}}}", "term": "", "context": "//"})
}
