// Replication, persistence and snapshots.

package raft

import "testing"

func TestReplication(t *testing.T) {
	cfg := make_config(t, 3)
	defer cfg.cleanup()
	cfg.begin("a partitioned leader's entries are overwritten")
	cfg.elect(0)
	cfg.submit(0, "a")
	cfg.expect("a")
	cfg.disconnect(0)
	cfg.submit(0, "xyz")
	cfg.elect(1)
	cfg.submit(1, "bc")
	cfg.expect("abc")
	cfg.connect(0)
	cfg.expect("abc")
}

func TestPersistence(t *testing.T) {
	cfg := make_config(t, 3)
	defer cfg.cleanup()
	cfg.begin("the log survives a restart of every peer")
	cfg.elect(0)
	cfg.submit(0, "ab")
	cfg.expect("ab")
	for i := 0; i < cfg.n; i++ {
		cfg.ShutdownServer(i)
		cfg.StartServer(i)
		cfg.connect(i)
	}
	cfg.elect(2)
	cfg.submit(2, "c")
	cfg.expect("abc")
}

func TestSnapshot(t *testing.T) {
	cfg := make_config(t, 3)
	defer cfg.cleanup()
	cfg.begin("a lagging follower installs a snapshot and restarts from it")
	cfg.elect(0)
	cfg.disconnect(2)
	cfg.submit(0, "abcd")
	cfg.expect("abcd")
	cfg.call(0, "Snapshot", "abc")
	cfg.connect(2)
	cfg.expect("abcd")
	cfg.ShutdownServer(2)
	cfg.StartServer(2)
	cfg.connect(2)
	cfg.submit(0, "e")
	cfg.expect("abcde")
}

// LAB_BUG=truncate drops the entries after a request's own. That is harmless while requests arrive in order, as they
// do here: only the delays of a search make this test fail.
func TestAgreement(t *testing.T) {
	cfg := make_config(t, 3)
	defer cfg.cleanup()
	cfg.begin("one command after another")
	cfg.elect(0)
	for _, letters := range []string{"a", "ab", "abc"} {
		cfg.submit(0, letters[len(letters)-1:])
		cfg.expect(letters)
	}
}

// A deposed leader rejoins with an entry that nobody else has. LAB_BUG=early-commit applies that entry, and
// LAB_BUG=reject-match never replaces it.
func TestRejoin(t *testing.T) {
	cfg := make_config(t, 3)
	defer cfg.cleanup()
	cfg.begin("the first request to the old leader does not match its log")
	cfg.elect(0)
	cfg.submit(0, "a")
	cfg.expect("a")
	cfg.disconnect(0)
	cfg.submit(0, "x")
	cfg.elect(1)
	cfg.submit(1, "b")
	cfg.expect("ab")
	cfg.elect(2)
	cfg.connect(0)
	cfg.until("peer 0 to apply entry 2", func() bool { return len(cfg.applied(0)) == 2 })
	if applied := cfg.applied(0); applied != "ab" {
		t.Fatalf("apply error: commit index=2 server=0 %s != server=2 b", applied[1:])
	}
}
