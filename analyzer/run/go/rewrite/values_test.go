//go:build go1.22

package main

import (
	"encoding/binary"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

func TestValuesLeaveTheRunUnchanged(t *testing.T) {
	out, events := simulatedBinary(t)("PEERSCOPE_SEED=1", "-test.run=Choices")
	prefix := filepath.Join(t.TempDir(), "values")
	t.Setenv("PEERSCOPE_VALUES", prefix+" 1000000")
	detailed, again := binaryOf(t, "testdata/simulated", options{simulated: true, detailed: true})("PEERSCOPE_SEED=1", "-test.run=Choices")
	if detailed != out || len(events) != len(again) {
		t.Fatalf("the run differs, with %d and %d events:\n%s\n%s", len(events), len(again), out, detailed)
	}
	for i := range events {
		// Only the replay shows what a logged map holds.
		if events[i]["msg"] == "<map[int]int>" && strings.HasSuffix(again[i]["msg"], " 9:9]") {
			again[i]["msg"] = events[i]["msg"]
		}
		if !reflect.DeepEqual(events[i], again[i]) {
			t.Fatalf("event %d differs:\n%v\n%v", i, events[i], again[i])
		}
	}
	if written, _ := filepath.Glob(prefix + ".*.records"); len(written) != 1 {
		t.Errorf("the logs are %v", written)
	}
}

// A package whose detailed form does not compile would silently run without it.
func TestValuesOfAllKindsOfStatementsCompile(t *testing.T) {
	for _, dir := range []string{"testdata/tricky", "testdata/modern", "testdata/lab"} {
		out := t.TempDir()
		if _, _, err := prepare(dir, dir, out, "../rt", options{simulated: true, detailed: true}); err != nil {
			t.Fatal(err)
		}
		detailed := 0
		filepath.WalkDir(out, func(path string, _ os.DirEntry, _ error) error {
			if text, _ := os.ReadFile(path); strings.Contains(string(text), "_ps.Statement(") {
				detailed++
			}
			return nil
		})
		if detailed == 0 {
			t.Errorf("%s has no detailed file", dir)
		}
	}
}

// Inside the block that is added around an else branch, a hook would not run after the other branch.
func TestValuesKeepAHookAfterAnIfOutsideItsElse(t *testing.T) {
	dir, out := filepath.Join(t.TempDir(), "lab"), t.TempDir()
	if err := exec.Command("cp", "-r", "testdata/lab", dir).Run(); err != nil {
		t.Fatal(err)
	}
	source, _ := os.ReadFile(dir + "/raft/raft.go")
	const restore = "if len(disk.ReadRaftState()) > 0 { d.Decode(&rf.log) } else { rf.term = 0 }"
	edited := strings.Replace(string(source), "d.Decode(&rf.log)", restore, 1)
	if err := os.WriteFile(dir+"/raft/raft.go", []byte(edited), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, _, err := prepare(dir, dir, out, "../rt", options{simulated: true, detailed: true}); err != nil {
		t.Fatal(err)
	}
	rewritten, err := os.ReadFile(filepath.Join(out, "_src/raft/raft.go"))
	if err != nil {
		t.Fatal(err)
	}
	before, after, _ := strings.Cut(string(rewritten), ";_ps.BindRaft(")
	after, _, _ = strings.Cut(after, "\n")
	if !strings.HasSuffix(before, "}}") || !strings.HasSuffix(after, ")") {
		t.Errorf("the hook is inside the else branch:\n%s", rewritten)
	}
}

func TestValuesLeaveOutOnlyTheFunctionThatDoesNotCompile(t *testing.T) {
	out := t.TempDir()
	if _, _, err := prepare("testdata/wrapped", "testdata/wrapped", out, "../rt", options{simulated: true, detailed: true}); err != nil {
		t.Fatal(err)
	}
	var table statementTable
	text, _ := os.ReadFile(filepath.Join(out, "statements.json"))
	if err := json.Unmarshal(text, &table); err != nil {
		t.Fatal(err)
	}
	var recorded []string
	for _, s := range table.Statements {
		if s.Kind == "enter" {
			recorded = append(recorded, s.Function)
		}
	}
	if got := strings.Join(recorded, " "); got != "Start Run Submit Save Load Method Generic" {
		t.Errorf("the recorded functions are %s", got)
	}
}

func TestValuesOfABusyWaitAreRecordedOnlyAFewTimes(t *testing.T) {
	_, events := binaryOf(t, "testdata/values", options{simulated: true})("PEERSCOPE_SEED=1", "-test.run=BusyWait")
	prefix := filepath.Join(t.TempDir(), "values")
	t.Setenv("PEERSCOPE_VALUES", prefix+" 1000000")
	_, again := binaryOf(t, "testdata/values", options{simulated: true, detailed: true})("PEERSCOPE_SEED=1", "-test.run=BusyWait")
	if !reflect.DeepEqual(events, again) {
		t.Errorf("the run differs:\n%v\n%v", events, again)
	}
	written, _ := filepath.Glob(prefix + ".*.records")
	if len(written) != 1 {
		t.Fatalf("the logs are %v", written)
	}
	log, _ := os.ReadFile(written[0])
	if count := binary.LittleEndian.Uint64(log); count < 50 || count > 500 {
		t.Errorf("the log has %d records", count)
	}
}

// The source is written here, because gofmt would add the spaces that it lacks.
func TestValuesCoverKeywordsWithoutASpaceAndChannels(t *testing.T) {
	const source = `package packed
func If(n int) int { if(n > 9) { return-n }; return(n) }
func Not(ok bool) bool { if!ok { return!ok }; return ok }
func For(n int) { for(n > 0) { n-- } }
func Switch(n int) { switch(n) { case(n + 1): }; switch { case(n > 1): } }
func Range(all []int) { for range(all) {} }
func Pointer(p *int) int { return*p }
func Send(all map[int]chan int) { ch := all[0]; ch <- 1 }
func Receive(ch chan int) int { return<-ch }
func Select(in, out chan int) { select { case<-in: case(out) <- 1: } }
`
	dir, out := t.TempDir(), t.TempDir()
	for name, text := range map[string]string{"go.mod": "module packed\n\ngo 1.22\n", "packed.go": source} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if _, _, err := prepare(dir, dir, out, "../rt", options{simulated: true, detailed: true}); err != nil {
		t.Fatal(err)
	}
	var table statementTable
	text, _ := os.ReadFile(filepath.Join(out, "statements.json"))
	if err := json.Unmarshal(text, &table); err != nil {
		t.Fatal(err)
	}
	var recorded []string
	for _, s := range table.Statements {
		if s.Kind == "enter" {
			recorded = append(recorded, s.Function)
		}
		for _, channel := range s.Channels {
			recorded = append(recorded, table.Operands[channel.Operand-1].Text)
		}
	}
	if got := strings.Join(recorded, " "); got != "If Not For Switch Range Pointer Send ch Receive ch Select in out" {
		t.Errorf("the recorded functions and channels are %s", got)
	}
}
