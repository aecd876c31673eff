package shardkv

import (
	"testing"
	"time"

	"golab/labrpc"
	"golab/shardkv/shardctrler"
	tester "golab/tester1"
)

// config has a controller, and the groups 100 and 101. If both have joined, key "0" is in the first and "1" in the second.
type config struct {
	*tester.Config
	ctrlers *tester.ServerGrp
	groups  map[int]*tester.ServerGrp
	mck     *shardctrler.Clerk
}

func make_config(t *testing.T, maxraftstate int) (*config, *Clerk) {
	cfg := &config{Config: tester.MakeConfig(t), groups: map[int]*tester.ServerGrp{}}
	cfg.ctrlers = cfg.MakeGroupStart(0, 3, func(ends []*labrpc.ClientEnd, _ tester.Tgid, me int, saved *tester.Persister) []tester.IService {
		sc := shardctrler.StartServer(ends, me, saved)
		return []tester.IService{sc, sc.Raft()}
	})
	start := func(ends []*labrpc.ClientEnd, gid tester.Tgid, me int, saved *tester.Persister) []tester.IService {
		kv := StartServer(ends, me, saved, maxraftstate, int(gid), cfg.ctrlerEnds(), cfg.MakeClient().End)
		return []tester.IService{kv, kv.rf}
	}
	cfg.groups[100] = cfg.MakeGroupStart(100, 3, start)
	cfg.groups[101] = cfg.MakeGroupStart(101, 3, start)
	cfg.mck = shardctrler.MakeClerk(cfg.ctrlerEnds())
	return cfg, MakeClerk(cfg.ctrlerEnds(), cfg.MakeClient().End)
}

func (cfg *config) ctrlerEnds() []*labrpc.ClientEnd {
	ends, _ := cfg.ctrlers.Ends()
	return ends
}

func (cfg *config) join(gids ...int) {
	servers := map[int][]string{}
	for _, gid := range gids {
		servers[gid] = cfg.groups[gid].Names
	}
	cfg.mck.Join(servers)
}

func check(t *testing.T, ck *Clerk, key, value string) {
	t.Helper()
	if v := ck.Get(key); v != value {
		t.Fatalf("Get(%v): expected:\n%v\nreceived:\n%v", key, value, v)
	}
}

func TestManyGroups(t *testing.T) {
	cfg, _ := make_config(t, -1)
	defer cfg.Cleanup()
	cfg.mck.Join(map[int][]string{1: {"a"}, 2: {"b"}, 3: {"c"}, 4: {"d"}})
	before := cfg.mck.Query(-1)
	cfg.ctrlers.Shutdown()
	cfg.ctrlers.StartServers()
	if cfg.mck.Query(-1).Shards != before.Shards {
		t.Fatalf("Shards wrong")
	}
}

// TestTour moves a shard.
func TestTour(t *testing.T) {
	cfg, ck := make_config(t, -1)
	defer cfg.Cleanup()
	cfg.join(100)
	ck.Put("1", "x")
	check(t, ck, "1", "x")
	cfg.join(101)
	time.Sleep(500 * time.Millisecond)
	check(t, ck, "1", "x")
}

func TestSnapshot(t *testing.T) {
	cfg, ck := make_config(t, 1)
	defer cfg.Cleanup()
	cfg.join(100)
	ck.Put("1", "x")
	cfg.groups[100].Shutdown()
	cfg.groups[100].StartServers()
	check(t, ck, "1", "x")
}

// TestUnaffected reads a shard that stays, while its group waits for another.
func TestUnaffected(t *testing.T) {
	cfg, ck := make_config(t, 1000)
	defer cfg.Cleanup()
	cfg.join(100, 101)
	ck.Put("1", "x")
	check(t, ck, "1", "x")
	cfg.groups[100].Shutdown()
	cfg.mck.Leave([]int{100})
	time.Sleep(time.Second)
	check(t, ck, "1", "x")
}
