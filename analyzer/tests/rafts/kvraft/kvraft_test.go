package kvraft

import (
	"testing"
	"time"

	"golab/labrpc"
	tester "golab/tester1"
)

type config struct {
	*tester.Config
	group    *tester.ServerGrp
	endnames []string // The clerk's.
}

func make_config(t *testing.T, maxraftstate int) (*config, *Clerk) {
	cfg := &config{Config: tester.MakeConfig(t)}
	cfg.group = cfg.MakeGroupStart(0, 3, func(ends []*labrpc.ClientEnd, _ tester.Tgid, me int, saved *tester.Persister) []tester.IService {
		kv := StartKVServer(ends, me, saved, maxraftstate)
		return []tester.IService{kv, kv.rf}
	})
	ends, endnames := cfg.group.Ends()
	cfg.endnames = endnames
	return cfg, MakeClerk(ends)
}

func check(t *testing.T, ck *Clerk, key, value string) {
	t.Helper()
	if v := ck.Get(key); v != value {
		t.Fatalf("Get(%v): expected:\n%v\nreceived:\n%v", key, value, v)
	}
}

func TestBasic(t *testing.T) {
	cfg, ck := make_config(t, -1)
	defer cfg.Cleanup()
	check(t, ck, "a", "")
	ck.Put("a", "x")
	ck.Append("a", "y")
	check(t, ck, "a", "xy")
	ck.Put("a", "z")
	check(t, ck, "a", "z")
}

func TestLostReply(t *testing.T) {
	cfg, ck := make_config(t, -1)
	defer cfg.Cleanup()
	ck.Put("a", "x")
	go func() {
		time.Sleep(20 * time.Millisecond)
		cfg.group.Enable(cfg.endnames, false)
		time.Sleep(200 * time.Millisecond)
		cfg.group.Enable(cfg.endnames, true)
	}()
	ck.Append("a", "y")
	check(t, ck, "a", "xy")
}

func restart(t *testing.T, maxraftstate int) {
	cfg, ck := make_config(t, maxraftstate)
	defer cfg.Cleanup()
	ck.Put("a", "x")
	ck.Append("a", "y")
	check(t, ck, "a", "xy")
	cfg.group.Shutdown()
	cfg.group.StartServers()
	check(t, ck, "a", "xy")
}

func TestRestart(t *testing.T) { restart(t, -1) }

// TestTour restarts from snapshots.
func TestTour(t *testing.T) { restart(t, 1) }
