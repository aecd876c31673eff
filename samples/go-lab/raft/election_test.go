// The lecture's five Raft failures. Each test passes without LAB_BUG, and forces
// the schedule on which the bug named in its comment fails.

package raft

import (
	"testing"

	"golab/labrpc"
)

// LAB_BUG=relock (59:34) hangs in any election.
func TestRelock(t *testing.T) {
	cfg := make_config(t, 3)
	defer cfg.cleanup()
	cfg.begin("first election")
	cfg.elect(0)
}

// LAB_BUG=race (68:51), with -race. The first two votes are no majority of seven,
// so their goroutines end right after the unlocked read. On no schedule is that
// read ordered before the next vote.
func TestRace(t *testing.T) {
	cfg := make_config(t, 7)
	defer cfg.cleanup()
	cfg.begin("several goroutines count votes")
	cfg.elect(0)
}

// LAB_BUG=lock-across-rpc (46:24): each handler needs the lock that its peer's own call holds.
func TestLockAcrossRPC(t *testing.T) {
	cfg := make_config(t, 2)
	defer cfg.cleanup()
	cfg.begin("two candidates request each other's votes")
	from0 := cfg.hold(0, 1, "RequestVote", labrpc.Request)
	from1 := cfg.hold(1, 0, "RequestVote", labrpc.Request)
	cfg.timeout(0)
	cfg.timeout(1)
	cfg.await(from0, from1)
	from0.Open()
	from1.Open()
	cfg.awaitVotes(0)
	cfg.elect(0)
}

// LAB_BUG=stale-votes (53:41): votes of term 1 elect a second leader in term 2.
func TestStaleVotes(t *testing.T) {
	cfg := make_config(t, 3)
	defer cfg.cleanup()
	cfg.begin("votes arrive one term late")
	vote1 := cfg.hold(0, 1, "RequestVote", labrpc.Reply)
	vote2 := cfg.hold(0, 2, "RequestVote", labrpc.Reply)
	// A heartbeat would depose the second leader before the test sees it.
	cfg.hold(1, 0, "AppendEntries", labrpc.Request)
	cfg.timeout(0)
	cfg.await(vote1, vote2)
	cfg.elect(1)
	vote1.Open()
	vote2.Open()
	cfg.awaitVotes(0)
	if state := cfg.call(0, "GetState", ""); state.Leads {
		t.Fatalf("term %d has two leaders", state.Term)
	}
}

// LAB_BUG=lock-across-rpc (74:30): a delayed vote request blocks the peer's handlers.
func TestHeartbeatsBlocked(t *testing.T) {
	cfg := make_config(t, 3)
	defer cfg.cleanup()
	cfg.begin("a candidate rejoins while its vote request is delayed")
	cfg.disconnect(2)
	delayed := cfg.hold(2, 0, "RequestVote", labrpc.Request)
	cfg.timeout(2)
	cfg.await(delayed)
	cfg.elect(0)
	cfg.submit(0, "a")
	cfg.connect(2)
	heartbeats := cfg.hold(0, 2, "AppendEntries", labrpc.Request)
	heartbeats.Open()
	caughtUp := func() bool { return cfg.applied(2) == "a" }
	cfg.until("heartbeats", func() bool { return caughtUp() || heartbeats.Arrivals() >= 40 })
	if !caughtUp() {
		t.Fatal("peer 2 has not caught up after 40 heartbeats")
	}
}
