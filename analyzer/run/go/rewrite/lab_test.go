package main

import (
	"fmt"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const plainRaft = `
const ( Leader = iota; Follower; Candidate; LeaderTimeout = 9 )
type Entry struct { Term int; Command interface{} }
type Raft struct {
	lastIncludedTerm, lastIncludedIndex, currentTerm, votes, votedFor, state, commitIndex, choice int
	log []Entry
	nextIndex, matchIndex []int
}
func (rf *Raft) last() int { return 0 }
func (rf *Raft) GetState() (int, bool) { return rf.currentTerm, rf.state == Leader }`

func mappingOf(t *testing.T, source string, overrides map[string]string) *stateMapping {
	l := &loader{project: &project{options: options{overrides: overrides}}, fset: token.NewFileSet()}
	files := map[string][]byte{"raft.go": []byte("package raft\n" + source)}
	p, err := l.newView(files, nil).check(unit{&listing{}, "raft", []string{"raft.go"}}, newInfo())
	if err != nil {
		t.Fatal(err)
	}
	return inferMapping(p)
}

func TestMappingIsInferred(t *testing.T) {
	for source, want := range map[string]string{
		plainRaft: "rf.currentTerm rf.state Leader Candidate rf.votedFor rf.log entry.Term entry.Command - " +
			"rf.lastIncludedIndex rf.commitIndex rf.nextIndex rf.matchIndex -",

		`type E struct { CommandIndex, LogIndex, Term int; Cmd any }
		type Log struct { Entries []*E; Base int }
		type Hard struct { current_term_ int32; vote_for_ *int }
		type Raft struct { Hard; l *Log; status string; committed int; next, match map[int]int }
		func (rf *Raft) leads() bool { return "L" == rf.status }
		func (rf *Raft) run() { rf.status = "C" }
		func (rf *Raft) GetState() (int, bool) { return int(rf.current_term_), rf.leads() }`: `rf.Hard.current_term_ ` +
			`rf.status "L" "C" rf.Hard.vote_for_ rf.l.Entries entry.Term entry.Cmd entry.LogIndex rf.l.Base rf.committed rf.next rf.match -`,

		strings.NewReplacer("[]Entry", "*[]Entry", "nextIndex, matchIndex []int", "to []*struct{ next, acked int }").Replace(plainRaft): "" +
			"rf.currentTerm rf.state Leader Candidate rf.votedFor (*rf.log) entry.Term entry.Command - " +
			"rf.lastIncludedIndex rf.commitIndex rf.to[peer].next rf.to[peer].acked -",

		strings.NewReplacer("log []Entry", "log Store", "votedFor", "vote", "nextIndex, matchIndex []int", "to map[int]*struct{ next, match int }").Replace(plainRaft) + `
		type Store interface{ add() }; type Slice struct{ entries []Entry }; func (*Slice) add() {}`: "" +
			"rf.currentTerm rf.state Leader Candidate rf.vote rf.log.(*Slice).entries entry.Term entry.Command - " +
			"rf.lastIncludedIndex rf.commitIndex rf.to[peer].next rf.to[peer].match -",

		`type Raft struct { term int; isLeader bool; log map[int]struct{ Term int; Command any } }
		func (rf *Raft) win(has bool) { rf.isLeader = has }
		func (rf *Raft) GetState() (int, bool) { return rf.term, rf.isLeader }`: "rf.term rf.isLeader true - - - - - - - - - - -",
	} {
		m, found := mappingOf(t, source, nil), []string{}
		for i, key := range mappingKeys[:len(strings.Fields(want))] {
			if found = append(found, "-"); m.keys[key] != nil {
				found[i] = m.keys[key].expr
			}
		}
		if got := strings.Join(found, " "); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
		if asks := strings.Contains(fmt.Sprint(m.problems), "add `log = "); asks != (m.keys["log"] == nil) {
			t.Errorf("unexpected gaps: %q", m.problems)
		}
	}
}

func TestOffsetIsFoundByItsUse(t *testing.T) {
	raft := strings.NewReplacer("votes", "gone", "Term int;", "Serial, Term int;").Replace(plainRaft)
	for _, c := range []struct{ key, want, snapshot, start string }{
		{"snapshot_index", "rf.gone", "rf.log, rf.gone, rf.choice, rf.commitIndex = rf.log[i-rf.gone:], i, 0, i", "rf.gone + rf.commitIndex"},
		{"snapshot_index", "rf.gone", "rf.lastIncludedIndex = i; i -= rf.Start(); rf.log = rf.log[i:]", "rf.gone + 1"},
		{"entry_index", "entry.Serial", "rf.log = rf.log[i-rf.log[0].Serial:]", "rf.log[0].Serial"},
	} {
		m := mappingOf(t, raft+"\nfunc (rf *Raft) Snapshot(i int) {"+c.snapshot+"}\nfunc (rf *Raft) Start() int { return "+c.start+"}", nil)
		if found := m.keys[c.key]; found == nil || found.expr != c.want {
			t.Errorf("%s: got %v", c.key, found)
		}
	}
}

func TestMappingOverrides(t *testing.T) {
	m := mappingOf(t, plainRaft, map[string]string{"vote": "rf.choice - 1", "commit": "none"})
	if m.keys["vote"].leaf().Name() != "choice" || m.keys["commit"] != nil || m.problems != nil {
		t.Errorf("the overrides were not applied: %q", m.problems)
	}
	for _, bad := range [][3]string{
		{"trem", "rf.choice", "expected one of"}, {"vote", "rf.absent", "undefined"}, {"vote", "rf.}", "expected"},
		{"log", "rf.choice", "unsupported type"}, {"commit", "rf.last()", "not a call"}, {"commit", "3", "expected a field"},
		{"term", "rf.choice", "GetState does not use"}, {"leader", "Candidate", "GetState does not use"},
	} {
		m := mappingOf(t, plainRaft, map[string]string{bad[0]: bad[1]})
		if m.keys[bad[0]] != nil || len(m.problems) != 1 || !strings.Contains(m.problems[0], bad[2]) {
			t.Errorf("%s = %s: got %q", bad[0], bad[1], m.problems)
		}
	}
}

// buildLab returns the lab's test binary, and a function that runs it and reads its trace.
func buildLab(t *testing.T, f *fixture) (string, func(args string) []traceEvent) {
	binary := filepath.Join(t.TempDir(), "raft.test")
	t.Log(f.output(f.env, "test", "-vet=off", "-c", "-o", binary, "./raft"))
	return binary, func(args string) []traceEvent {
		path := filepath.Join(t.TempDir(), "trace.pscope")
		command := exec.Command(binary, strings.Fields("-test.run="+args)...)
		command.Env = []string{"PEERSCOPE_TRACE=" + path, "DAEMON_TRACE=" + binary + ".pscope", "PEERSCOPE_SEED=1"}
		if out, err := command.CombinedOutput(); err != nil {
			t.Fatalf("%s: %s", args, out)
		}
		t.Log(args)
		return readEvents(t, path)
	}
}

func copyLab(t *testing.T) string {
	dir := filepath.Join(t.TempDir(), "lab")
	if err := exec.Command("cp", "-r", "testdata/lab", dir).Run(); err != nil {
		t.Fatal(err)
	}
	return dir
}

// runEditedLab runs TestSteps after the given replacements in raft.go.
func runEditedLab(t *testing.T, replacements ...string) []traceEvent {
	events, _ := runLab(t, replacements...)
	return events
}

// runLab is runEditedLab, and also returns a function that finds a line of the edited file.
func runLab(t *testing.T, replacements ...string) ([]traceEvent, func(text string) string) {
	dir := copyLab(t)
	source, _ := os.ReadFile(dir + "/raft/raft.go")
	os.WriteFile(dir+"/raft/raft.go", []byte(strings.NewReplacer(replacements...).Replace(string(source))), 0o644)
	f := newFixture(t, dir)
	_, run := buildLab(t, f)
	return run("Steps"), func(text string) string { return f.lineOf("raft/raft.go", text) }
}

func TestStateBehindNilPointer(t *testing.T) {
	events := runEditedLab(t,
		"offset, commitIndex int", "commitIndex int; snapshot *struct{ LastIndex int }",
		"d.Decode(&rf.offset)", "",
		"e.Encode(rf.offset)", "",
		"rf.offset = index + *bias", "rf.snapshot = &struct{ LastIndex int }{index}",
	)
	expectEvents(t, events, 0, traceEvent{"topic": "coverage"})
	expectEvents(t, events, 1, traceEvent{"kind": "snapshot", "last_index": "3", "how": "taken"})
}

func TestReplyIsFollowedThroughAChannel(t *testing.T) {
	const call = `rf.peers[1].Call("Raft.RequestVote", &Ballot{Term: rf.term}, &Ballot{})`
	for _, c := range []struct {
		code string
		uses int
	}{
		{"ch := make(chan bool); go func() { ch <- CALL }(); <-ch", 1},
		{"ch := make(chan bool, 1); go func() { select { case ch <- CALL: case <-rf.queue: } }(); select { case <-ch: case <-rf.queue: }", 1},
		{"ch := make(chan bool, 1); go func() { ch <- CALL }(); <-ch; ch <- true; <-rf.closed()", 0},
		{"go func() { CALL; rf.queue <- ApplyMsg{} }(); done := make(chan bool); go func() { <-rf.queue; done <- true }(); <-done", 0},
	} {
		events := runEditedLab(t, call, strings.ReplaceAll(c.code, "CALL", call),
			"type Clerk", "func (Raft) closed() chan int { ch := make(chan int); close(ch); return ch }; type Clerk")
		expectEvents(t, events, c.uses, traceEvent{"kind": "reply.used", "purpose": "become leader"})
	}
}

func TestLogInAMap(t *testing.T) {
	events := runEditedLab(t,
		"[]Entry", "map[int]Entry",
		"rf.log = append(rf.log, ", "rf.log[command.(int)] = (",
		"rf.log = rf.log[len(rf.log)-1-*after:]", "for i := 1; i <= index; i++ { rf.AppendEntries(i) }",
		"type Clerk", "func (rf Raft) AppendEntries(i int) { delete(rf.log, i) }; type Clerk",
	)
	expectEvents(t, events, 0, traceEvent{"topic": "coverage"})
	expectEvents(t, events, 5, traceEvent{"kind": "apply", "entry_term": "1"})
	expectEvents(t, events, 1, traceEvent{"kind": "log.append", "first": "4", "restored": "true"})
}

func TestEventsOfHelpersBelongToTheirCaller(t *testing.T) {
	const helpers = `
func (rf *Raft) setRole(role string) { if rf.role != role { rf.role = role } }
func (rf *Raft) becomeLeader() { rf.setRole("leader") }
func (rf *Raft) send(to int, args *Ballot) bool { return rf.peers[to].Call("Raft.RequestVote", args, &Ballot{}) }
func (rf *Raft) sendAndClose(args *Ballot, done chan int) { rf.peers[1].Call("Raft.Reject", args, &Ballot{}); close(done) }
func (rf *Raft) sendLocked(args *Ballot) { rf.mu.Lock(); defer rf.mu.Unlock(); rf.peers[2].Call("Raft.Ping", args, &Ballot{}) }
func (rf *Raft) advance() { if rf.commitIndex < 9 { rf.commitIndex++ } }
type Clerk`
	events, at := runLab(t, "type Clerk", helpers,
		`rf.role = "leader"`, "if rf.term > 0 { rf.becomeLeader() }",
		`rf.peers[2].Call("Raft.RequestVote", &Ballot{Term: rf.term}, &Ballot{})`, "rf.send(2, &Ballot{Term: rf.term})",
		`rf.peers[1].Call("Raft.RequestVote", &Ballot{Term: rf.term}, &Ballot{})`, "rf.send(1, &Ballot{Term: rf.term})",
		`rf.peers[1].Call("Raft.Reject", &Ballot{}, &Ballot{})`, "done := make(chan int); go rf.sendAndClose(&Ballot{}, done); <-done",
		"rf.commitIndex++", "rf.advance()", "rf.nextIndex[1] = 0", "rf.sendLocked(&Ballot{})",
	)
	for _, pattern := range []traceEvent{
		{"role": "leader", "src": at("rf.term > 0"), "via": at("becomeLeader() {") + "," + at("setRole(role")},
		{"kind": "rpc.send", "src": at("rf.send(1"), "via": at("send(to")},
		{"kind": "rpc.send", "src": at("rf.send(2"), "via": at("send(to")},
		{"kind": "rpc.send", "src": at("go rf.sendAndClose"), "via": at("sendAndClose(args")},
		{"kind": "persist", "last_index": "5", "src": at("rf.persist()"), "via": at("rf.disk.Save")},
		{"kind": "rpc.send", "src": at("sendLocked(args"), "via": ""},
		{"kind": "commit", "index": "5", "src": at("advance() {"), "via": ""},
	} {
		expectEvents(t, events, 1, pattern)
	}
}

const grant = "rf.term, rf.votedFor, reply.Granted = args.Term, 0, true"

func TestReplyHasTheLineOfItsCondition(t *testing.T) {
	events, at := runLab(t, grant, "if args.Term == 1 {\n"+grant+"\n}\nif rf.term == 1 { return }",
		"Reject(args, reply *Ballot) {}", "Reject(args, reply *Ballot) {\nreply.Granted = false\nif args.Term == 0 {\nreturn\n}\n}")
	expectEvents(t, events, 1, traceEvent{"kind": "rpc.reply", "granted": "true", "src": at("args.Term == 1")})
	expectEvents(t, events, 1, traceEvent{"kind": "rpc.reply", "granted": "false", "src": at("args.Term == 0")})
}

func TestReplyIsDecidedInAHelper(t *testing.T) {
	events, at := runLab(t, grant, "rf.decide(reply, args.Term)\n}\nfunc (rf *Raft) decide(reply *Ballot, term int) {\nif term == 1 {\nreply.Granted = true\n}")
	expectEvents(t, events, 1, traceEvent{"kind": "rpc.reply", "granted": "true", "src": at("term == 1")})
}

func TestLinesOfPredicatesAndOfRestoredState(t *testing.T) {
	events, at := runLab(t, grant, "if rf.isNew(args.Term) {\n"+grant+"\n}", "type Clerk", "func (rf *Raft) isNew(term int) bool {\nreturn term > 0\n}\ntype Clerk")
	expectEvents(t, events, 1, traceEvent{"kind": "rpc.reply", "src": at("if rf.isNew"), "via": at("return term > 0")})
	expectEvents(t, events, 1, traceEvent{"kind": "term", "restored": "true", "src": at("d.Decode(&rf.term)")})
}

func TestVoteOverwrittenAfterTheRestore(t *testing.T) {
	events, at := runLab(t, "d.Decode(&rf.log)", "d.Decode(&rf.log)\nrf.votedFor = -1 // again")
	expectEvents(t, events, 1, traceEvent{"kind": "vote", "restored": "true", "src": at("// again")})
}

func TestRoleIsInferredFromRequests(t *testing.T) {
	events := runEditedLab(t, `rf.role == "leader"`, `rf.is("leader")`, "role                                string", "role interface{}",
		"type Clerk", "func (rf *Raft) is(role string) bool { return rf.role == role }; type Clerk")
	var roles []string
	for _, event := range events {
		if event["kind"] == "role" && event["context"] == "TestSteps//0" {
			roles = append(roles, event["role"])
		}
	}
	if got := strings.Join(roles, " "); !strings.HasPrefix(got, "follower candidate leader") {
		t.Errorf("got %s", got)
	}
	expectEvents(t, events, 5, traceEvent{"kind": "apply", "entry_term": "1"})
}

func TestVoteSavedBeforeItsTerm(t *testing.T) {
	events := runEditedLab(t, "e.Encode(rf.term)", "e.Encode(rf.term); e.Encode(rf.votedFor)",
		"d.Decode(&rf.term)", "d.Decode(&rf.term); d.Decode(&rf.votedFor)",
		grant, "rf.mu.Lock(); rf.votedFor = 0; rf.persist(); rf.term = args.Term; rf.persist(); rf.mu.Unlock(); reply.Granted = true")
	var order []string
	for _, event := range events {
		if event["context"] == "TestSteps//1" && listed("term vote persist", event["kind"]) {
			order = append(order, event["kind"]+event["vote"])
		}
	}
	if got := strings.Join(order, " "); got != "term persist term vote persist0" {
		t.Errorf("got %s", got)
	}
}

func TestVoteClearedWithinItsTerm(t *testing.T) {
	const section = "\nrf.mu.Lock(); %s; rf.mu.Unlock()"
	steps := ""
	for _, step := range []string{
		"rf.votedFor = -1 /* alone */", "rf.votedFor = 0", "rf.votedFor = -1 /* replaced */\nrf.votedFor = 2",
		"rf.votedFor = 1 /* a pre-vote */", "rf.votedFor = -1; rf.persist(); rf.term++",
	} {
		steps += fmt.Sprintf(section, step)
	}
	events, at := runLab(t, grant, grant+steps)
	expectEvents(t, events, 2, traceEvent{"kind": "vote", "for": "", "restored": ""})
	expectEvents(t, events, 0, traceEvent{"kind": "vote", "for": "1"})
	expectEvents(t, events, 1, traceEvent{"kind": "vote", "for": "", "src": at("alone")})
	expectEvents(t, events, 1, traceEvent{"kind": "vote", "for": "", "src": at("replaced")})
}

func TestExclusiveIndexes(t *testing.T) {
	const replicate = `rf.peers[1].Call("Raft.Accept", &Request{1, command.(int) - 1, []int{0}, rf.commitIndex}, &Ballot{})
		rf.followers[1].match.Store(int64(command.(int) + 1))`
	common := []string{"rf.followers[1].match.Add(1)", replicate, "type Clerk",
		"type Request struct { Term, PrevLogIndex int; Entries []int; LeaderCommit int }; func (*Raft) Accept(*Request, *Ballot) {}; type Clerk"}
	events := runEditedLab(t, append(common, "votedFor: -1", "votedFor: -1, commitIndex: 1",
		"command, rf.commitIndex}", "command, rf.commitIndex - 1}", "return rf.commitIndex", "return rf.commitIndex - 1")...)
	expectEvents(t, events, 0, traceEvent{"topic": "coverage"})
	for _, pattern := range []traceEvent{{"of": "1", "match": "1"}, {"kind": "commit", "index": "1"}, {"kind": "rpc.send", "leader_commit": "0"}} {
		expectEvents(t, events, 1, pattern)
	}
	expectEvents(t, events, 0, traceEvent{"match": "6"})
	expectEvents(t, events, 0, traceEvent{"kind": "commit", "index": "6"})

	// With no other sign of exclusive bounds, the same matchIndex is a bug, and is recorded as it is.
	expectEvents(t, runEditedLab(t, common...), 1, traceEvent{"match": "6"})
}

func TestSliceLongerThanTheLog(t *testing.T) {
	events := runEditedLab(t, "offset, commitIndex int", "offset, commitIndex, lastIndex int",
		"rf.log = append(rf.log, Entry{rf.term, command})",
		"if rf.lastIndex++; rf.lastIndex == 1 { rf.log = append(rf.log, Entry{}, Entry{}) } else { rf.log = append(rf.log, Entry{}) }; "+
			"rf.log[rf.lastIndex-rf.offset] = Entry{rf.term, command}",
		"rf.log[len(rf.log)-1-*after:]", "rf.log[index:]", "rf.offset = index + *bias", "rf.offset = index")
	expectEvents(t, events, 0, traceEvent{"kind": "log.truncate"})
	expectEvents(t, events, 1, traceEvent{"kind": "log.append", "first": "2", "entries": "term:1,digest:2"})
}

func TestLogBehindHelpersAndBesideAPendingSnapshot(t *testing.T) {
	events := runEditedLab(t, "offset, commitIndex int", "offset, commitIndex, pendingSnapshotIndex int",
		"type Clerk", "func (rf *Raft) slot(i int) *Entry { return &rf.log[i] }; type Clerk",
		"return rf.commitIndex,", "if command == 5 { *rf.slot(len(rf.log)-1) = Entry{rf.term, 9} }; return rf.commitIndex,")
	expectEvents(t, events, 0, traceEvent{"topic": "coverage"})
	expectEvents(t, events, 1, traceEvent{"kind": "snapshot", "last_index": "3", "how": "taken"})
	expectEvents(t, events, 1, traceEvent{"kind": "log.append", "first": "5", "entries": "term:1,digest:9"})
}

func TestTruncationHasTheLineThatShortensTheLog(t *testing.T) {
	events, at := runLab(t, "rf.followers[1].match.Add(1)",
		"if command == 2 {\nrf.log[0].Term = 0\nrf.log = rf.log[:2] // shortens\nrf.persist()\nrf.log = append(rf.log, Entry{1, 2})\n}")
	expectEvents(t, events, 1, traceEvent{"kind": "log.truncate", "src": at("// shortens")})
}

func TestTermOverwrittenAfterTheRestore(t *testing.T) {
	events, at := runLab(t, "d.Decode(&rf.log)", "d.Decode(&rf.log)\nrf.term = 0 // again")
	expectEvents(t, events, 1, traceEvent{"kind": "term", "restored": "true", "src": at("// again")})
}

func TestWriteThroughSeveralConversions(t *testing.T) {
	events := runEditedLab(t, `"sync"`, `"sync"; "unsafe"`, "rf.commitIndex++", "atomic.AddInt64((*int64)(unsafe.Pointer(&rf.commitIndex)), 1)")
	expectEvents(t, events, 5, traceEvent{"kind": "commit"})
}

func TestStateIsRecordedBeforeAChannelIsClosed(t *testing.T) {
	var order []string
	for _, event := range runEditedLab(t, "rf.term++", "rf.term++; close(make(chan int))") {
		if event["context"] == "TestSteps//0" && listed("term chan.close", event["kind"]) {
			order = append(order, event["kind"])
		}
	}
	if got := strings.Join(order, " "); !strings.HasPrefix(got, "term term chan.close") {
		t.Errorf("got %s", got)
	}
}

func TestNoOpAfterTheFirstCommands(t *testing.T) {
	events := runEditedLab(t, "rf.log = append(rf.log, Entry{rf.term, command})",
		"if command == 3 { rf.log = append(rf.log, Entry{Term: rf.term}) }; rf.log = append(rf.log, Entry{rf.term, command})")
	expectEvents(t, events, 1, traceEvent{"topic": "coverage"})
	expectEvents(t, events, 0, traceEvent{"kind": "apply", "index": "4"})
}

func TestRoleIsVerifiedAgainstRequests(t *testing.T) {
	const become = `rf.role = "leader"`
	const heartbeats = `; for i := 0; i < 5; i++ { rf.peers[2].Call("Raft.AppendEntries", &Ballot{Term: rf.term}, &Ballot{}) }`

	// A write through a pointer is followed.
	events := runEditedLab(t, become, `role := &rf.role; *role = "leader"`+heartbeats)
	expectEvents(t, events, 0, traceEvent{"topic": "coverage"})
	expectEvents(t, events, 1, traceEvent{"role": "leader"})

	// One that is not seen gives a gap.
	events = runEditedLab(t, become, `*func() *string { return &rf.role }() = "leader"`+heartbeats)
	expectEvents(t, events, 1, traceEvent{"topic": "coverage"})
	expectEvents(t, events, 0, traceEvent{"kind": "commit"})

	// A role that is assigned together with other values is a role too.
	events = runEditedLab(t, `rf.role = "candidate"`, `_, rf.role = 0, "candidate"`)
	expectEvents(t, events, 1, traceEvent{"role": "candidate"})

	// The mapped constant is not the one that candidates have.
	events = runEditedLab(t, `rf.role = "candidate"`, `rf.role = "candidate"; rf.role = "running"`, "rf.votedFor = *own", "rf.votedFor = 0")
	expectEvents(t, events, 1, traceEvent{"role": "candidate"})
}

func TestKillDiscardsTheState(t *testing.T) {
	events := runEditedLab(t, "type Clerk", "func (rf *Raft) Kill() { rf.term, rf.commitIndex, rf.log = 0, 0, nil }; type Clerk",
		"return rf.commitIndex,", "if command == 5 { defer rf.Kill() }; return rf.commitIndex,")
	expectEvents(t, events, 0, traceEvent{"topic": "coverage"})
	expectEvents(t, events, 0, traceEvent{"kind": "log.truncate"})
	expectEvents(t, events, 0, traceEvent{"kind": "commit", "index": "0"})
	expectEvents(t, events, 1, traceEvent{"kind": "log.append", "first": "4", "restored": "true"})
}

func TestConstructorWithAnotherName(t *testing.T) {
	events := runEditedLab(t, "func Make(", "var Make = StartNode; func StartNode(", "	Term    int\n	Command", "	Team int\n	Command")
	expectEvents(t, events, 0, traceEvent{"topic": "coverage"})
	expectEvents(t, events, 5, traceEvent{"kind": "apply", "entry_term": "1"})
}

func TestMakeThatDelegates(t *testing.T) {
	events := runEditedLab(t, "	rf := &Raft{", `return build(peers, me, disk, applyCh) }
		func build(peers []*labrpc.ClientEnd, me int, disk *Persister, applyCh chan ApplyMsg) *Raft { rf := &Raft{`)
	expectEvents(t, events, 0, traceEvent{"topic": "coverage"})
	expectEvents(t, events, 1, traceEvent{"kind": "role", "role": "leader"})
}

func TestLabEvents(t *testing.T) {
	f := newFixture(t, "testdata/lab")
	binary, run := buildLab(t, f)
	at := func(text string) string { return f.lineOf("raft/raft.go", text) }

	// Every layout of the log gives the same events.
	for form := 0; form < 8; form++ {
		events := run(fmt.Sprintf("Steps -before=%d -after=%d -bias=%d", form&1, form>>1&1, form>>2))
		expectEvents(t, events, 0, traceEvent{"topic": "coverage"})
		expectEvents(t, events, 0, traceEvent{"kind": "log.truncate"})
		expectEvents(t, events, 0, traceEvent{"of": "2", "match": "3"})
		expectEvents(t, events, 5, traceEvent{"kind": "apply"})
		expectEvents(t, events, 2, traceEvent{"kind": "task.begin", "name": "RPC handler"})
		for _, pattern := range []traceEvent{
			{"kind": "term", "src": at("rf.term++")},
			{"kind": "rpc.return", "from": "2", "outcome": "dropped"},
			{"kind": "rpc.recv", "from": "0", "msg_term": "1", "src": at("RequestVote(args")},
			{"kind": "rpc.reply", "granted": "true"},
			{"kind": "vote", "for": "0"},
			{"kind": "reply.used", "src": at(`rf.role = "leader"`)},
			{"kind": "log.append", "first": "5", "src": at("rf.log = append")},
			{"kind": "persist", "last_index": "5", "durable_term": "1"},
			{"kind": "progress", "of": "1", "match": "5"},
			{"kind": "progress", "src": at("rf.nextIndex[1] = 0")},
			{"kind": "commit", "index": "5", "src": at("rf.commitIndex++")},
			{"kind": "snapshot", "last_index": "3", "how": "taken"},
			{"kind": "fault", "what": "crash"},
			{"kind": "log.append", "first": "4", "restored": "true"},
			{"kind": "op.return", "result": "v"},
		} {
			expectEvents(t, events, 1, pattern)
		}
	}

	// A mapping that fails verification gives a gap, and no later events.
	for args, commits := range map[string]int{"-skew=1": 0, "-before=2": 0, "-bias=7": 4, "-after=2": 4} {
		events := run("Steps " + args)
		expectEvents(t, events, 1, traceEvent{"topic": "coverage"})
		expectEvents(t, events, commits, traceEvent{"kind": "commit"})
		expectEvents(t, events, 0, traceEvent{"kind": "snapshot"})
	}

	expectEvents(t, run("Steps|LateRequest"), 2, traceEvent{"kind": "vote", "for": "0"})

	// A wrong vote field disables only the votes. Above, the candidate omitted its own vote.
	events := run("Steps -own=1")
	expectEvents(t, events, 1, traceEvent{"topic": "coverage"})
	for kind, count := range map[string]int{"vote": 0, "lost": 0, "commit": 5} {
		expectEvents(t, events, count, traceEvent{"kind": kind})
	}

	expectEvents(t, run("RestartAsProcess"), 1, traceEvent{"kind": "peer.stop"})
	expectEvents(t, readEvents(t, binary+".pscope"), 1, traceEvent{"kind": "peer.start", "how": "restarted"})
	expectEvents(t, readEvents(t, binary+".pscope"), 1, traceEvent{"kind": "task.begin", "context": "TestRestartAsProcess//"})

	expectEvents(t, run("Fatalf"), 1, traceEvent{"kind": "test.end", "why": "2 leaders", "src": f.lineOf("raft/raft_test.go", "%d leaders")})

	calls := run("TesterCalls")
	line := f.lineOf("raft/raft_test.go", "one(101")
	expectEvents(t, calls, 1, traceEvent{"kind": "span.enter", "topic": "tester", "call": "one(101, 3, true)", "src": line})
	expectEvents(t, calls, 1, traceEvent{"kind": "span.exit", "name": "one", "result": "7"})
	// A step that ends its test has no end.
	expectEvents(t, calls, 1, traceEvent{"kind": "span.enter", "call": "checkNoLeader(…)"})
	expectEvents(t, calls, 1, traceEvent{"kind": "span.exit"})

	// Each group is a cluster, even if its servers have random names.
	groups := run("Groups")
	for _, cluster := range []string{"TestGroups/100", "TestGroups/ctlr-1", "TestGroups/ctlr-2"} {
		expectEvents(t, groups, 1, traceEvent{"kind": "peer.start", "context": cluster + "/0"})
		expectEvents(t, groups, 1, traceEvent{"kind": "peer.stop", "context": cluster + "/1"})
	}
}

func TestSnapshotDeliveredAsACommand(t *testing.T) {
	events := runEditedLab(t, "	CommandIndex int\n", "	CommandIndex int; IsSnapshot bool\n",
		"ApplyMsg{true, command, rf.commitIndex}", "ApplyMsg{true, command, rf.commitIndex, command == 2}")
	expectEvents(t, events, 0, traceEvent{"kind": "apply", "index": "2", "entry_term": "1"})
	expectEvents(t, events, 1, traceEvent{"kind": "apply", "index": "2", "restored": "true"})
	expectEvents(t, events, 1, traceEvent{"kind": "apply", "index": "3"})
}

func TestSnapshotDeliveredBeforeItReplacesTheLog(t *testing.T) {
	events := runEditedLab(t, "	CommandIndex int\n", "	CommandIndex int; SnapshotValid bool; SnapshotIndex int\n",
		"ApplyMsg{true, command, rf.commitIndex}", "ApplyMsg{true, command, rf.commitIndex, false, 0}",
		"rf.followers[1].match.Add(1)", `if command == 5 {
			rf.applyCh <- ApplyMsg{SnapshotValid: true, SnapshotIndex: 5}
			rf.log, rf.offset, rf.commitIndex = []Entry{{Term: 2}}, 5, 5
			return 0, 0, false
		}`)
	expectEvents(t, events, 1, traceEvent{"kind": "snapshot", "last_index": "5", "how": "installed"})
	expectEvents(t, events, 0, traceEvent{"kind": "commit", "index": "5"})
}

func TestWrongGetStateIsNotAMappingFailure(t *testing.T) {
	events := runEditedLab(t, `rf.role == "leader" }`, `rf.role == "leader" || rf.commitIndex == 4 }`,
		"rf.offset = index + *bias", `rf.offset = index; rf.role = "follower"; rf.GetState()`)
	expectEvents(t, events, 0, traceEvent{"topic": "coverage"})
	expectEvents(t, events, 1, traceEvent{"returned_term": "1", "returned_leader": "true"})
}

func TestUnrecognizedRaftIsAGap(t *testing.T) {
	for source, gaps := range map[string]int{
		"type Node struct { currentTerm, votedFor int; stop chan int }": 1,
		"type Status struct { Term, VotedFor int }":                     0,
	} {
		dir := writeSources(t, t.TempDir(), map[string]string{"go.mod": "module m\ngo 1.21", "main.go": "package main\nfunc main() {}\n" + source})
		expectEvents(t, newFixture(t, dir).sameOutput(), gaps, traceEvent{"topic": "coverage"})
	}
	expectEvents(t, runEditedLab(t, "me int, disk", "_ int, disk"), 1, traceEvent{"topic": "coverage"})
}

func TestSnapshotOfOneEntryInAZeroBasedLog(t *testing.T) {
	events := runEditedLab(t, "votedFor: -1", "votedFor: -1, commitIndex: -1, offset: -1", "Entry, *before", "Entry, 0",
		"command, rf.commitIndex}", "command, rf.commitIndex + 1}",
		"return rf.commitIndex", "if command == 1 { rf.Snapshot(1, nil) }; return rf.commitIndex + 1",
		"len(rf.log)-1-*after:", "index-1-rf.offset:", "index + *bias", "index - 1")
	expectEvents(t, events, 0, traceEvent{"kind": "log.truncate"})
	expectEvents(t, events, 1, traceEvent{"kind": "snapshot", "last_index": "1", "how": "taken"})
}

func TestLogThatIsSavedDuringASnapshotThatIsIgnored(t *testing.T) {
	events := runEditedLab(t, "rf.log = rf.log[len(rf.log)-1-*after:]",
		"if index > 0 { rf.log = append(rf.log, make([]Entry, 20)...); rf.persist(); return }")
	expectEvents(t, events, 1, traceEvent{"kind": "persist", "last_index": "24"})
}

func TestHelperBetweenTheTwoHalvesOfASnapshot(t *testing.T) {
	events := runEditedLab(t, "rf.log = rf.log[len", "rf.offset = index; rf.Help(); rf.log = rf.log[len",
		"type Clerk", "func (rf *Raft) Help() {}; type Clerk")
	expectEvents(t, events, 0, traceEvent{"topic": "coverage"})
	expectEvents(t, events, 0, traceEvent{"kind": "log.truncate"})
}

func TestSnapshotIndexThatIsNotTheOffset(t *testing.T) {
	events := runEditedLab(t, "rf.log = rf.log[len(rf.log)-1-*after:]", "index = 1")
	expectEvents(t, events, 1, traceEvent{"topic": "coverage"})
	expectEvents(t, events, 0, traceEvent{"kind": "snapshot"})
}

func TestCommitThatIsResetToHalfIsNotRelative(t *testing.T) {
	events := runEditedLab(t, "rf.log = rf.log[len(rf.log)-1-*after:]",
		"rf.commitIndex = 6; rf.persist(); rf.log = rf.log[len(rf.log)-1-*after:]; rf.commitIndex = int(index)")
	expectEvents(t, events, 2, traceEvent{"kind": "commit", "index": "3"})
}

func TestLeadersOwnMatchIndexTakesNoBlame(t *testing.T) {
	events, at := runLab(t, "rf.nextIndex[1] = 0", "rf.mu.Lock(); rf.followers[1].match.Store(70)\nrf.followers[0].match.Store(9); rf.mu.Unlock()")
	expectEvents(t, events, 1, traceEvent{"kind": "progress", "match": "70", "src": at("Store(70)")})
}

func TestRestoredZeroIsAVoteOnlyIfOneWasCast(t *testing.T) {
	for vote, count := range map[string]int{"rf.votedFor = 0": 1, "": 0} {
		events := runEditedLab(t, ", votedFor: -1", "", "rf.votedFor = *own", vote)
		expectEvents(t, events, count, traceEvent{"kind": "vote", "for": "0", "restored": "true"})
	}
}

func TestOwnVoteBeforeItsTermWithoutALock(t *testing.T) {
	events := runEditedLab(t, "rf.nextIndex[1] = 0", `rf.term++; rf.role = "follower"; rf.votedFor = 1; rf.persist()
		rf.role = "candidate"; rf.votedFor = 0; rf.term++`)
	order := ""
	for _, event := range events {
		if event["kind"] == "term" || event["kind"] == "vote" {
			order += " " + event["kind"] + event["for"]
		}
	}
	if !strings.Contains(order, "vote1 term vote0") {
		t.Errorf("the own vote is not in the new term:%s", order)
	}
}

func TestReplyIsDroppedUnderAnOuterLock(t *testing.T) {
	const call = `rf.peers[1].Call("Raft.Reject", &Ballot{}, &Ballot{})`
	for code, uses := range map[string]int{"": 1, "rf.mu.Lock(); rf.mu.Unlock();": 0} {
		events, line := runLab(t, call, "rf.nextIndex[2] = 1; var outer sync.Mutex; outer.Lock(); defer outer.Unlock(); "+call,
			"rf.nextIndex[1] = 0", code+"rf.mu.Lock(); rf.nextIndex[1] = 1; rf.mu.Unlock()")
		expectEvents(t, events, uses, traceEvent{"kind": "reply.used", "src": line("rf.nextIndex[1] = 1")})
	}
}
