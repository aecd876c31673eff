// Short tests, each of which forces one situation. They are meant for simulated time.

package raft

import (
	"testing"
	"time"

	"golab/labrpc"
)

var all = []int{0, 1, 2}

func TestAgree(t *testing.T) {
	cfg := make_config(t)
	defer cfg.cleanup()
	cfg.one(all...)
	cfg.one(all...)
}

func TestNoMajority(t *testing.T) {
	cfg := make_config(t)
	defer cfg.cleanup()
	leader, a, b := cfg.checkOneLeader()
	cfg.one(all...)
	cfg.disconnect(b)
	replies := cfg.hold(leader, a, "AppendEntries", labrpc.Reply)
	cfg.await(replies, 1)
	cfg.hold(leader, a, "AppendEntries", labrpc.Request)
	index := cfg.submit(leader, 1)
	replies.Open()
	time.Sleep(heartbeatInterval)
	if cfg.applied(leader) >= index {
		t.Fatalf("%d committed but no majority", index)
	}
}

// A follower that has missed all commands campaigns first, and must lose.
func TestShortLog(t *testing.T) {
	cfg := make_config(t)
	defer cfg.cleanup()
	cfg.disconnect(2)
	cfg.one(0, 1)
	cfg.one(0, 1)
	leader, _, _ := cfg.checkOneLeader()
	other := 1 - leader
	cfg.disconnect(leader)
	cfg.hold(other, 2, "RequestVote", labrpc.Request)
	cfg.connect(2)
	time.Sleep(time.Second)
	cfg.bypass(other, 2, "RequestVote", labrpc.Request)
	cfg.one(other, 2)
}

// Several rejections of one prevLogIndex arrive together.
func TestLateRejections(t *testing.T) {
	cfg := make_config(t)
	defer cfg.cleanup()
	cfg.disconnect(2)
	cfg.one(0, 1)
	leader, _, _ := cfg.checkOneLeader()
	other := 1 - leader
	cfg.disconnect(leader)
	replies := cfg.hold(other, 2, "AppendEntries", labrpc.Reply)
	cfg.connect(2)
	cfg.await(replies, 2)
	replies.Open()
	cfg.one(other, 2)
}

// diverge leaves a disconnected leader with entries where the others have committed different ones, up to index.
func (cfg *config) diverge() (old, index int) {
	cfg.t.Helper()
	old, a, b := cfg.checkOneLeader()
	cfg.one(all...)
	cfg.disconnect(old)
	cfg.submit(old, 4)
	cfg.one(a, b)
	return old, cfg.one(a, b)
}

// The first request of the third leader conflicts with the log of the first.
func TestRejoin(t *testing.T) {
	cfg := make_config(t)
	defer cfg.cleanup()
	first, _ := cfg.diverge()
	second, _, _ := cfg.checkOneLeader()
	cfg.disconnect(second)
	cfg.connect(first)
	cfg.one(first)
}

func TestLateRequest(t *testing.T) {
	cfg := make_config(t)
	defer cfg.cleanup()
	leader, a, _ := cfg.checkOneLeader()
	late := cfg.hold(leader, a, "AppendEntries", labrpc.Request)
	cfg.submit(leader, 1)
	cfg.await(late, 1)
	cfg.bypass(leader, a, "AppendEntries", labrpc.Request)
	cfg.one(all...)
	late.Open()
	time.Sleep(heartbeatInterval)
	cfg.one(all...)
}

// A candidate receives a vote only after it has started another election.
func TestLateVote(t *testing.T) {
	cfg := make_config(t)
	defer cfg.cleanup()
	voter, a, b := cfg.checkOneLeader()
	cfg.one(all...)
	cfg.disconnect(b)
	cfg.hold(voter, a, "AppendEntries", labrpc.Request)
	cfg.hold(voter, a, "RequestVote", labrpc.Request)
	late := cfg.hold(a, voter, "RequestVote", labrpc.Reply)
	cfg.await(late, 1)
	cfg.await(cfg.hold(a, voter, "RequestVote", labrpc.Request), 1)
	late.Open()
	time.Sleep(heartbeatInterval)
	if _, leads := cfg.rafts[a].GetState(); leads {
		t.Fatalf("expected no leader, but %d claims to be leader", a)
	}
}

// A leader replicates an entry of its earlier term to a bare majority, as in Figure 8.
func TestOlderTerm(t *testing.T) {
	cfg := make_config(t)
	defer cfg.cleanup()
	leader, a, b := cfg.checkOneLeader()
	cfg.disconnect(a)
	cfg.disconnect(b)
	cfg.submit(leader, 1)
	cfg.restart(leader)
	cfg.connect(a)
	cfg.checkOneLeader()
	time.Sleep(3 * heartbeatInterval)
	cfg.one(leader, a)
}

func TestRestart(t *testing.T) {
	cfg := make_config(t)
	defer cfg.cleanup()
	cfg.one(all...)
	cfg.one(all...)
	cfg.restart(all...)
	cfg.one(all...)
}

// A follower that has voted times out alone, and then restarts.
func TestLoneFollower(t *testing.T) {
	cfg := make_config(t)
	defer cfg.cleanup()
	_, a, _ := cfg.checkOneLeader()
	cfg.one(all...)
	cfg.disconnect(a)
	time.Sleep(time.Second)
	cfg.restart(a)
	cfg.one(all...)
}

// Services take snapshots while further entries wait for them.
func TestSnapshotWhileApplying(t *testing.T) {
	cfg := make_config(t)
	defer cfg.cleanup()
	cfg.mu.Lock()
	cfg.snapshotEvery = 2
	cfg.mu.Unlock()
	leader, _, _ := cfg.checkOneLeader()
	cfg.submit(leader, 4)
	cfg.one(all...)
}

// The snapshots are older than the last applied entry.
func TestSnapshotRestart(t *testing.T) {
	cfg := make_config(t)
	defer cfg.cleanup()
	leader, _, _ := cfg.checkOneLeader()
	cfg.submit(leader, 3)
	cfg.snapshot(cfg.one(all...)-1, all...)
	cfg.one(all...)
	cfg.restart(all...)
	cfg.one(all...)
}

// The leader's snapshot ends with the last entry of its followers.
func TestLeaderSnapshot(t *testing.T) {
	cfg := make_config(t)
	defer cfg.cleanup()
	leader, _, _ := cfg.checkOneLeader()
	cfg.submit(leader, 2)
	cfg.snapshot(cfg.one(all...), leader)
	cfg.one(all...)
}

func TestSnapshotOverConflict(t *testing.T) {
	cfg := make_config(t)
	defer cfg.cleanup()
	old, index := cfg.diverge()
	cfg.snapshot(index, (old+1)%servers, (old+2)%servers)
	cfg.connect(old)
	cfg.one(all...)
}

// A snapshot arrives again after the follower has applied a later entry.
func TestRepeatedSnapshot(t *testing.T) { lateSnapshot(t, false) }

// The same, but the follower has also taken a newer snapshot.
func TestLateSnapshot(t *testing.T) { lateSnapshot(t, true) }

func lateSnapshot(t *testing.T, compacts bool) {
	cfg := make_config(t)
	defer cfg.cleanup()
	leader, a, b := cfg.checkOneLeader()
	cfg.disconnect(b)
	cfg.submit(leader, 2)
	cfg.snapshot(cfg.one(leader, a), leader, a)
	late := cfg.hold(leader, b, "InstallSnapshot", labrpc.Request)
	cfg.connect(b)
	cfg.await(late, 1)
	cfg.bypass(leader, b, "InstallSnapshot", labrpc.Request)
	if index := cfg.one(all...); compacts {
		cfg.snapshot(index, b)
	}
	late.Open()
	time.Sleep(heartbeatInterval)
	cfg.one(all...)
}

// A follower compacts entries whose acknowledgements the leader has not received.
func TestRequestBelowSnapshot(t *testing.T) {
	cfg := make_config(t)
	defer cfg.cleanup()
	leader, a, b := cfg.checkOneLeader()
	cfg.one(all...)
	cfg.hold(leader, a, "AppendEntries", labrpc.Reply)
	cfg.submit(leader, 1)
	cfg.snapshot(cfg.one(all...), a)
	cfg.disconnect(b)
	cfg.bypass(leader, a, "AppendEntries", labrpc.Reply)
	cfg.one(leader, a)
}

// Elections, a conflict, a snapshot and a restart in one run, for the stored trace of a correct design.
func TestTour(t *testing.T) {
	cfg := make_config(t)
	defer cfg.cleanup()
	old, index := cfg.diverge()
	a, b := (old+1)%servers, (old+2)%servers
	cfg.snapshot(index-1, a, b)
	cfg.restart(a, b)
	cfg.connect(old)
	cfg.one(all...)
}
