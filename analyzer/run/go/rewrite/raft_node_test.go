package main

import (
	"fmt"
	"strings"
	"testing"
)

func traceNodes(t *testing.T, name string, settings map[string]string) (*fixture, []traceEvent) {
	f := &fixture{t: t, dir: "testdata/nodes/" + name, out: t.TempDir(), options: options{overrides: settings}}
	f.rewrite()
	_, events := f.trace("test", "-vet=off", "-count=1")
	return f, events
}

// expectGaps checks that there is one coverage gap for each text, in that order.
func expectGaps(t *testing.T, events []traceEvent, texts ...string) {
	t.Helper()
	var gaps []string
	for _, event := range events {
		if event["topic"] == "coverage" {
			gaps = append(gaps, event["msg"])
		}
	}
	for i, text := range texts {
		if i >= len(gaps) || !strings.Contains(gaps[i], text) {
			t.Errorf("gap %d lacks %q: %q", i, text, gaps)
		}
	}
	if len(gaps) > len(texts) {
		t.Errorf("unexpected gaps: %q", gaps[len(texts):])
	}
}

func TestRaftInFieldsNeedsNoSettings(t *testing.T) {
	f, events := traceNodes(t, "fields", nil)
	expectGaps(t, events, f.lineOf("node_test.go", "follower.currentTerm = 0")+" in `TestSetsState`", "makes up a request")
	for _, pattern := range []traceEvent{
		{"context": "TestRestart//2", "kind": "peer.start", "members": "1,2"},
		{"context": "TestRestart//2", "kind": "vote", "for": "1"},
		{"context": "TestRestart//2", "kind": "log.append", "first": "1", "entries": "term:1,digest:0,term:1,digest:7"},
		{"context": "TestRestart//1", "kind": "commit", "index": "2"},
		{"context": "TestRestart//1", "kind": "apply", "index": "1"},
		{"context": "TestRestart//1", "kind": "apply", "index": "2", "digest": "7"},
		{"context": "TestRestart//1", "kind": "peer.stop"},
		{"context": "TestRestart//1", "kind": "peer.start", "how": "restarted"},
		{"context": "TestRestart//1", "kind": "vote", "for": "1", "restored": "true"},
		{"context": "TestClusters//1", "kind": "peer.start", "how": "restarted"},
		{"context": "TestClusters/1/1", "kind": "role", "role": "leader"},
		{"context": "TestClusters/2/1", "kind": "role", "role": "leader"},
		{"context": "TestClusters/2/2", "kind": "vote", "for": "1"},
		{"context": "TestSetsState//2", "kind": "vote"},
		{"context": "TestSetsState//2", "kind": "peer.stop", "how": "detached"},
		{"context": "TestMakesUpRequest//2", "kind": "vote"},
	} {
		expectEvents(t, events, 1, pattern)
	}
}

func TestWrongSettingIsFoundByTheRequests(t *testing.T) {
	_, events := traceNodes(t, "fields", map[string]string{"term": "rf.ordinal"})
	if !strings.Contains(fmt.Sprint(events), "failed verification: a request has term 1") {
		t.Error("the mapping passed its verification")
	}
}

func storeSettings() map[string]string {
	return map[string]string{
		"type": "Node", "term": "rf.getEra()", "id": "rf.address", "members": "rf.view.all[peer].Address", "voter": "rf.view.all[peer].Votes",
		"vote_call": "rf.saveVote(term, candidate)", "append_call": "rf.store.Put(entries)", "truncate_call": "rf.store.Drop(first, last)",
	}
}

func TestRaftInAStore(t *testing.T) {
	_, events := traceNodes(t, "stored", storeSettings())
	expectGaps(t, events)
	for _, pattern := range []traceEvent{
		{"context": "TestSteps//0", "kind": "peer.start", "name": "a", "members": "0"},
		{"context": "TestSteps//1", "kind": "peer.start", "name": "b"},
		{"context": "TestSteps/1/0", "kind": "peer.start", "name": "c"},
		{"kind": "vote", "for": "0"},
		{"kind": "config", "voters": "0", "learners": "1"},
		{"kind": "log.append"},
		{"kind": "snapshot", "last_index": "1", "how": "taken"},
		{"kind": "log.truncate"},
		{"kind": "log.truncate", "from": "3"},
		{"kind": "peer.stop"},
	} {
		expectEvents(t, events, 1, pattern)
	}
}

func TestInvalidSettingsNameTheRemedy(t *testing.T) {
	settings := storeSettings()
	delete(settings, "members")
	settings["vote_call"], settings["append_call"], settings["truncate_call"] = "rf.saveVote(candidate)", "rf.store.Add(entries)", "rf.store.Drop(a, b)"
	_, events := traceNodes(t, "stored", settings)
	expectGaps(t, events, "expected 2 arguments", "has no method Add", "unknown argument a", "`stored.Node` was not recognized: found no `members`")
}

func TestRaftThatIsOutOfReach(t *testing.T) {
	dir := writeSources(t, t.TempDir(), map[string]string{
		"go.mod":      "module m\ngo 1.21\nrequire example.com/raft v0.0.0\nreplace example.com/raft => ./lib",
		"main.go":     "package main\nimport _ \"example.com/raft\"\nfunc main() {}",
		"lib/go.mod":  "module example.com/raft",
		"lib/raft.go": "package raft\ntype Node struct { currentTerm, votedFor int; stop chan int }",
	})
	f := newFixture(t, dir)
	expectGaps(t, f.sameOutput(), "example.com/raft is outside your module")
	_, _, err := prepare(dir, dir, f.out, "../rt", options{overrides: map[string]string{"type": "Absent"}})
	if err == nil || !strings.Contains(err.Error(), "invalid `type") {
		t.Errorf("got %v", err)
	}
}

func TestRaftThatOnlyATestCreates(t *testing.T) {
	f := newFixture(t, writeSources(t, t.TempDir(), map[string]string{
		"go.mod": "module m\ngo 1.22\n",
		"m.go": `package m
import "sync"
const (Follower = iota; Candidate; Leader)
type Raft struct {
	mu sync.Mutex
	id, state, currentTerm, votedFor int
	peers []int
}
func (r *Raft) win() { r.mu.Lock(); r.state = Leader; r.mu.Unlock() }`,
		"m_test.go": `package m
import "testing"
func TestWin(t *testing.T) { r := &Raft{peers: []int{0}}; r.win() }`,
	}))
	_, events := f.trace("test", ".")
	expectGaps(t, events, "found no constructor outside the test files; create it in a function of the program")
}

func TestProgramIsAPeerIfItsMembersAreAddresses(t *testing.T) {
	f := newFixture(t, writeSources(t, t.TempDir(), map[string]string{
		"go.mod": "module m\ngo 1.22\n",
		"m.go": `package main
import "sync"
const (Follower = iota; Candidate; Leader)
type Node struct {
	mu sync.Mutex
	id, state, currentTerm, votedFor int
	peers []string
}
func New(id int, peers []string) *Node { n := &Node{id: id, peers: peers}; return n }
func (n *Node) campaign() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.currentTerm++
	n.votedFor = n.id
	n.state = Candidate
}
func (n *Node) win() { n.mu.Lock(); n.state = Leader; n.mu.Unlock() }
func main() { n := New(2, []string{"a:1", "b:1"}); n.campaign(); n.win() }`,
	}))
	_, events := f.trace("run", ".")
	expectGaps(t, events, "`log` was not found", "`commit` was not found", "Raft's votes, because the ids of the members are unknown")
	expectEvents(t, events, 1, traceEvent{"context": "//2", "kind": "peer.start"})
	expectEvents(t, events, 1, traceEvent{"context": "//2", "kind": "role", "role": "leader"})
	expectEvents(t, events, 0, traceEvent{"kind": "vote"})
}

func TestPeerWithoutGoroutinesStartsBeforeItsFirstElection(t *testing.T) {
	for _, nextTerm := range []string{"n.term++", "n.term += 1", "next := n.term + 1; n.term = next"} {
		f := newFixture(t, writeSources(t, t.TempDir(), map[string]string{
			"go.mod": "module m\ngo 1.22\n",
			"m.go": `package main
import "sync"
type Node struct {
	mu sync.Mutex
	id, term, votedFor int
	role string
	peers []int
}
func New(id int) *Node { return &Node{id: id, peers: []int{0, 1, 2}, role: "follower", votedFor: -1} }
func (n *Node) RequestVote(term, from int) { n.mu.Lock(); n.term, n.votedFor = term, from; n.mu.Unlock() }
func (n *Node) restore(term, vote int) { n.term, n.votedFor = term, vote }
func (n *Node) win() { n.mu.Lock(); n.role = "leader"; n.mu.Unlock() }
func (n *Node) campaign() {
	n.mu.Lock()
	defer n.mu.Unlock()
	` + nextTerm + `
	n.role = "candidate"
	n.votedFor = n.id
}
func main() {
	candidate, voter, restored := New(1), New(0), New(2)
	candidate.campaign()
	voter.RequestVote(1, 1)
	restored.restore(1, 1)
	restored.campaign()
}`,
		}))
		_, events := f.trace("run", ".")
		expectEvents(t, events, 0, traceEvent{"context": "//1", "restored": "true"})
		expectEvents(t, events, 0, traceEvent{"context": "//0", "restored": "true"})
		expectEvents(t, events, 1, traceEvent{"context": "//0", "kind": "vote", "for": "1"})
		expectEvents(t, events, 1, traceEvent{"context": "//2", "kind": "vote", "for": "1", "restored": "true"})
		expectEvents(t, events, 1, traceEvent{"context": "//2", "kind": "vote", "for": "2"})
	}
}
