package shardkv

import (
	"testing"

	"golab/labrpc"
	"golab/shardkv1/kvsrv"
	"golab/shardkv1/shardcfg"
	"golab/shardkv1/shardctrler"
	"golab/shardkv1/shardgrp"
	tester "golab/tester1"
)

func start(ends []*labrpc.ClientEnd, gid tester.Tgid, me int, saved *tester.Persister) []tester.IService {
	return shardgrp.StartServerShardGrp(ends, gid, me, saved, -1)
}

// TestTour moves a shard.
func TestTour(t *testing.T) {
	cfg := tester.MakeConfig(t)
	defer cfg.Cleanup()
	cfg.MakeGroupStart(0, 1, kvsrv.StartKVServer)
	sck, config := shardctrler.MakeShardCtrler(cfg.MakeClient()), shardcfg.MakeShardConfig()
	config.JoinBalance(map[tester.Tgid][]string{1: cfg.MakeGroupStart(1, 3, start).Names})
	sck.InitConfig(config)
	ck := MakeClerk(cfg.MakeClient(), sck)
	ck.Put("1", "x", 0)
	config.JoinBalance(map[tester.Tgid][]string{2: cfg.MakeGroupStart(2, 3, start).Names})
	sck.ChangeConfigTo(config)
	if value, _, _ := ck.Get("1"); value != "x" {
		t.Fatalf("Get(1): expected:\nx\nreceived:\n%v", value)
	}
}
