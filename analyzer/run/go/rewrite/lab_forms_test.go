// Tests that solutions and tests which differ only in form are recorded alike.

package main

import (
	"os"
	"strings"
	"testing"
)

func TestEveryAssignmentIsRecorded(t *testing.T) {
	events, at := runLab(t, grant, grant+`
		rf.mu.Lock(); rf.term, rf.votedFor = args.Term, -1 /* tuple */; rf.mu.Unlock()
		if rf.term = 7; rf.term == 0 { return }
		if rf.term = 8; rf.term == 0 { return } else if rf.term == 1 { return } else { _ = args }
		if rf.term == 0 { return } else if rf.term = 9; rf.term == 9 { _ = args }`)
	expectEvents(t, events, 0, traceEvent{"topic": "coverage"})
	expectEvents(t, events, 1, traceEvent{"kind": "vote", "for": "", "src": at("tuple")})
	for _, term := range []string{"7", "8", "9"} {
		expectEvents(t, events, 1, traceEvent{"kind": "term", "src": at("rf.term = " + term)})
	}
}

// assigningTest is not in the fixture, because other tests edit the fields that it uses.
const assigningTest = `package raft

import "testing"

func TestAssignments(t *testing.T) {
	rf := Make(ends, 0, &Persister{}, nil)
	rf.GetState()
	rf.term, rf.votedFor = 5, 2
	rf.log = append(rf.log, Entry{5, "x"})
	rf.offset = 7
	rf.GetState()
}`

func TestPeersThatATestMakesItself(t *testing.T) {
	dir := copyLab(t)
	if err := os.WriteFile(dir+"/raft/unit_test.go", []byte(assigningTest), 0o644); err != nil {
		t.Fatal(err)
	}
	f := newFixture(t, dir)
	_, run := buildLab(t, f)

	events := run("Assignments")
	expectEvents(t, events, 1, traceEvent{"topic": "coverage"})
	expectEvents(t, events, 1, traceEvent{"topic": "coverage", "assigned_by_test": "true"})
	expectEvents(t, events, 1, traceEvent{"kind": "term", "src": f.lineOf("raft/unit_test.go", "= 5, 2")})
	expectEvents(t, events, 1, traceEvent{"kind": "vote", "for": "2"})
	expectEvents(t, events, 1, traceEvent{"kind": "log.append", "src": f.lineOf("raft/unit_test.go", "append(rf.log")})
	expectEvents(t, events, 0, traceEvent{"kind": "snapshot"})

	events = run("PersistersWithoutANetwork")
	expectEvents(t, events, 1, traceEvent{"kind": "peer.start", "how": "fresh", "context": "TestPersistersWithoutANetwork/0#2/0"})
	expectEvents(t, events, 2, traceEvent{"kind": "peer.start", "how": "restarted", "context": "TestPersistersWithoutANetwork/0#2/0"})
	expectEvents(t, events, 2, traceEvent{"kind": "peer.start", "how": "restarted"})

	events = run("PersistersInANetwork")
	expectEvents(t, events, 1, traceEvent{"kind": "peer.start", "how": "restarted"})
	expectEvents(t, events, 1, traceEvent{"kind": "peer.start", "how": "fresh", "context": "TestPersistersInANetwork/0#2/0"})
}

func TestZeroBasedLogWithAPlaceholder(t *testing.T) {
	indexes := []string{"command, rf.commitIndex}", "command, rf.commitIndex + 1}", "return rf.commitIndex", "return rf.commitIndex + 1"}
	events := runEditedLab(t, append(indexes, "votedFor: -1", "votedFor: -1, commitIndex: -1, offset: -1", "index + *bias", "index - 1")...)
	expectEvents(t, events, 0, traceEvent{"topic": "coverage"})
	expectEvents(t, events, 1, traceEvent{"kind": "commit", "index": "5"})
	expectEvents(t, events, 1, traceEvent{"kind": "snapshot", "last_index": "3", "how": "taken"})

	// Nothing says that this placeholder has the index -1, so the first ApplyMsg contradicts the mapping.
	events = runEditedLab(t, append(indexes, "votedFor: -1", "votedFor: -1, commitIndex: -1")...)
	expectEvents(t, events, 1, traceEvent{"topic": "coverage"})
	expectEvents(t, events, 0, traceEvent{"kind": "apply"})
}

func TestReplyIsFollowedIntoANewGoroutine(t *testing.T) {
	const write = "rf.nextIndex[1] = 0"
	const spawn = "done := make(chan bool); go func() { rf.nextIndex[1] = 4; close(done) }(); <-done"
	for before, uses := range map[string]int{"": 1, "rf.mu.Lock(); rf.mu.Unlock(); ": 0} {
		events, at := runLab(t, write, before+spawn)
		expectEvents(t, events, uses, traceEvent{"kind": "reply.used", "src": at("close(done)")})
	}
}

func TestStatusInPlaceOfAFlag(t *testing.T) {
	const handler = `AppendEntries(args *Ballot, reply *Answer) {
		var local Answer
		defer func() { *reply = local }()
		if args.Term == 1 { local.Status = Mismatch }
		if args.Term == 2 { local.Status = Fine }
		if args.Term == 3 { local.Status = Busy }
	}
	type Answer struct { Term int; Status status }
	type status int
	const ( Fine status = iota; Mismatch; Busy )`
	const calls = `for term := 0; term < 5; term++ { rf.peers[1].Call("Raft.AppendEntries", &Ballot{Term: term}, &Answer{}) }`
	withName := func(name string) ([]traceEvent, func(string) string) {
		return runLab(t, "Reject(args, reply *Ballot) {}", strings.ReplaceAll(handler, "Fine", name),
			`rf.peers[1].Call("Raft.Reject", &Ballot{}, &Ballot{})`, calls)
	}
	events, at := withName("AppendOK")
	expectEvents(t, events, 0, traceEvent{"topic": "coverage"})
	expectEvents(t, events, 1, traceEvent{"kind": "rpc.reply", "success": "false", "src": at("args.Term == 1")})
	expectEvents(t, events, 1, traceEvent{"kind": "rpc.return", "success": "false"})
	// Only in term 0 does the reply have the request's term, without which a status of zero means nothing.
	expectEvents(t, events, 1, traceEvent{"kind": "rpc.reply", "success": "true"})

	events, _ = withName("Fine")
	expectEvents(t, events, 1, traceEvent{"topic": "coverage"})
	expectEvents(t, events, 0, traceEvent{"success": "false"})
}

// electionOf lists the votes and roles of a peer, with their marks.
func electionOf(events []traceEvent, peer string) string {
	var steps []string
	for _, event := range events {
		if event["context"] == "TestSteps//"+peer && listed("vote role", event["kind"]) && event["restored"] == "" {
			step := event["role"] + event["for"]
			if event["unchanged"] != "" {
				step += "(unchanged)"
			}
			steps = append(steps, step)
		}
	}
	return strings.Join(steps, " ")
}

func TestVotesOfOneCriticalSection(t *testing.T) {
	const section = "\nrf.mu.Lock(); rf.term++; "
	events := runEditedLab(t,
		"rf.nextIndex[1] = 0", section+`rf.role = "follower"; rf.mu.Unlock()`+section+`rf.votedFor = 0; rf.role = "leader"; rf.mu.Unlock()`,
		"Entry{rf.term, command}", "Entry{1, command}",
		grant, grant+section+"rf.votedFor = 0; rf.mu.Unlock()"+section+"rf.votedFor = -1; rf.votedFor = 0; rf.mu.Unlock()")
	if got := electionOf(events, "0"); !strings.Contains(got, "leader follower 0 leader") {
		t.Errorf("the own vote does not precede the role: %s", got)
	}
	if got := electionOf(events, "1"); got != "follower 0 0(unchanged) 0" {
		t.Errorf("only the vote that was not cleared is unchanged: %s", got)
	}
	expectEvents(t, events, 0, traceEvent{"kind": "role", "inferred": "true"})
}

func TestDroppedEntriesDifferFromAnUnmappedCompaction(t *testing.T) {
	const uncommitted = "rf.mu.Lock(); rf.log = append(rf.log, Entry{1, 9}); rf.mu.Unlock(); "
	for _, c := range []struct{ change, truncatedFrom string }{
		{"rf.log = rf.log[:2]", "2"},
		{uncommitted + "rf.log = rf.log[:1]", "1"},
		{"rf.log = rf.log[2:]", ""},
		{"rf.log = rf.log[4:]", ""},
		{uncommitted + "rf.log = rf.log[1:]", ""},
	} {
		events, at := runLab(t,
			"rf.applyCh <- <-rf.queue", "rf.applyCh <- <-rf.queue\nif command == 4 { rf.mu.Unlock(); "+c.change+"; rf.persist(); rf.mu.Lock() } // change",
			"func (rf *Raft) Start(command interface{}) (int, int, bool) {", "func (rf *Raft) Start(command interface{}) (int, int, bool) { if command == 5 { return 0, 0, false }",
			"func (rf *Raft) Snapshot(index int, data []byte) {", "func (rf *Raft) Snapshot(int, []byte) {}\nfunc (rf *Raft) unused(index int) {")
		if c.truncatedFrom == "" {
			expectEvents(t, events, 1, traceEvent{"topic": "coverage"})
			expectEvents(t, events, 0, traceEvent{"kind": "log.truncate"})
		} else {
			expectEvents(t, events, 0, traceEvent{"topic": "coverage"})
			expectEvents(t, events, 1, traceEvent{"kind": "log.truncate", "from": c.truncatedFrom, "src": at("// change")})
		}
	}
}

func TestRoleWithoutAFieldIsMarked(t *testing.T) {
	events := runEditedLab(t, `rf.role == "leader"`, `rf.is("leader")`, "role                                string", "role interface{}",
		"type Clerk", "func (rf *Raft) is(role string) bool { return rf.role == role }; type Clerk")
	expectEvents(t, events, 1, traceEvent{"role": "leader", "inferred": "true"})
	expectEvents(t, events, 0, traceEvent{"kind": "role", "inferred": ""})
}
