// Package shardcfg assigns shards to groups.
package shardcfg

import (
	"maps"
	"slices"

	tester "golab/tester1"
)

const (
	NShards = 4
	Gid1    = tester.Tgid(1)
)

func Key2Shard(key string) int { return int(key[0]) % NShards }

type ShardConfig struct {
	Num    int
	Shards [NShards]tester.Tgid
	Groups map[tester.Tgid][]string
}

func MakeShardConfig() *ShardConfig { return &ShardConfig{Groups: map[tester.Tgid][]string{}} }

func (cfg *ShardConfig) Copy() *ShardConfig {
	return &ShardConfig{cfg.Num, cfg.Shards, maps.Clone(cfg.Groups)}
}

func (cfg *ShardConfig) Servers(shard int) []string { return cfg.Groups[cfg.Shards[shard]] }

func (cfg *ShardConfig) JoinBalance(servers map[tester.Tgid][]string) {
	maps.Copy(cfg.Groups, servers)
	cfg.advance()
}

func (cfg *ShardConfig) LeaveBalance(gids []tester.Tgid) {
	for _, gid := range gids {
		delete(cfg.Groups, gid)
	}
	cfg.advance()
}

func (cfg *ShardConfig) advance() {
	var gids []tester.Tgid
	for gid := range cfg.Groups {
		gids = append(gids, gid)
	}
	slices.Sort(gids)
	for shard := range cfg.Shards {
		cfg.Shards[shard] = gids[shard%len(gids)]
	}
	cfg.Num++
}
