// Package shardctrler moves shards, and then publishes the configuration. Only one controller may make changes.
package shardctrler

import (
	"time"

	"golab/shardkv1/shardcfg"
	"golab/shardkv1/shardgrp"
	tester "golab/tester1"
)

type ShardCtrler struct{ clnt *tester.Clnt }

func MakeShardCtrler(clnt *tester.Clnt) *ShardCtrler { return &ShardCtrler{clnt} }

func (sck *ShardCtrler) InitConfig(cfg *shardcfg.ShardConfig) { sck.exchange(cfg) }

func (sck *ShardCtrler) Query() *shardcfg.ShardConfig { return sck.exchange(&shardcfg.ShardConfig{}) }

func (sck *ShardCtrler) ChangeConfigTo(next *shardcfg.ShardConfig) {
	old := sck.Query()
	for shard, owner := range old.Shards {
		if next.Shards[shard] != owner {
			frozen := sck.send(old.Servers(shard), shardgrp.Args{Op: "Freeze", Shard: shard, Num: next.Num})
			sck.send(next.Servers(shard), shardgrp.Args{Op: "Install", Shard: shard, Num: next.Num, Data: frozen.Data})
		}
	}
	sck.exchange(next)
}

func (sck *ShardCtrler) send(servers []string, args shardgrp.Args) shardgrp.Reply {
	for ; ; time.Sleep(100 * time.Millisecond) {
		for _, server := range servers {
			var reply shardgrp.Reply
			if sck.clnt.Call(server, "KVServer.Command", &args, &reply) && reply.Err == shardgrp.OK {
				return reply
			}
		}
	}
}

func (sck *ShardCtrler) exchange(cfg *shardcfg.ShardConfig) *shardcfg.ShardConfig {
	var reply shardcfg.ShardConfig
	for !sck.clnt.Call(tester.ServerName(0, 0), "KVServer.Exchange", cfg, &reply) {
		time.Sleep(100 * time.Millisecond)
	}
	return &reply
}
