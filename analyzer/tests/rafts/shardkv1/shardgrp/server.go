// Package shardgrp is a group of servers, which freezes and installs shards at the request of the controller.
package shardgrp

import (
	"encoding/gob"
	"maps"

	"golab/labrpc"
	"golab/rsm"
	"golab/shardkv1/shardcfg"
	tester "golab/tester1"
)

type Err string

const (
	OK             Err = "OK"
	ErrVersion     Err = "ErrVersion"
	ErrMaybe       Err = "ErrMaybe"
	ErrWrongGroup  Err = "ErrWrongGroup"
	ErrWrongLeader Err = "ErrWrongLeader"
)

type Entry struct {
	Value   string
	Version int
}

type Args struct {
	Op, Key, Value      string
	Version, Shard, Num int
	Data                map[string]Entry
}

type Reply struct {
	Err   Err
	Entry Entry
	Data  map[string]Entry
}

type Shard struct {
	Num     int // The configuration in which it last moved.
	Serving bool
	Data    map[string]Entry
}

// KVServer needs no lock, because only the RSM's reader uses its state.
type KVServer struct {
	rsm    *rsm.RSM
	shards [shardcfg.NShards]Shard
}

func StartServerShardGrp(servers []*labrpc.ClientEnd, gid tester.Tgid, me int, persister *tester.Persister, maxraftstate int) []tester.IService {
	gob.Register(Args{})
	kv := &KVServer{}
	for i := range kv.shards {
		kv.shards[i] = Shard{Serving: gid == shardcfg.Gid1, Data: map[string]Entry{}}
	}
	kv.rsm = rsm.MakeRSM(servers, me, persister, maxraftstate, kv)
	return []tester.IService{kv, kv.rsm.Raft()}
}

func (kv *KVServer) Kill() {}

func (kv *KVServer) Command(args *Args, reply *Reply) {
	if result, ok := kv.rsm.Submit(*args); ok {
		*reply = result.(Reply)
	} else {
		reply.Err = ErrWrongLeader
	}
}

func (kv *KVServer) DoOp(req any) any {
	args := req.(Args)
	shard := &kv.shards[args.Shard]
	switch {
	case args.Op == "Freeze":
		if args.Num > shard.Num {
			shard.Num, shard.Serving = args.Num, false
		}
		return Reply{Err: OK, Data: maps.Clone(shard.Data)}
	case args.Op == "Install":
		if args.Num > shard.Num {
			shard.Num, shard.Serving = args.Num, true
			maps.Copy(shard.Data, args.Data)
		}
	case !shard.Serving:
		return Reply{Err: ErrWrongGroup}
	case args.Op == "Get":
		return Reply{Err: OK, Entry: shard.Data[args.Key]}
	case args.Version != shard.Data[args.Key].Version:
		return Reply{Err: ErrVersion}
	default:
		shard.Data[args.Key] = Entry{args.Value, args.Version + 1}
	}
	return Reply{Err: OK}
}

func (kv *KVServer) Snapshot() []byte { return labrpc.Marshall(kv.shards) }

func (kv *KVServer) Restore(data []byte) {
	var shards [shardcfg.NShards]Shard
	labrpc.Unmarshall(data, &shards)
	kv.shards = shards
}
