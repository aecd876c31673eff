// Package shardkv is the sharded service of the labs since 2025. A Put names the version that it replaces.
package shardkv

import (
	"time"

	"golab/shardkv1/shardcfg"
	"golab/shardkv1/shardctrler"
	"golab/shardkv1/shardgrp"
	tester "golab/tester1"
)

type Clerk struct {
	clnt *tester.Clnt
	sck  *shardctrler.ShardCtrler
}

func MakeClerk(clnt *tester.Clnt, sck *shardctrler.ShardCtrler) *Clerk { return &Clerk{clnt, sck} }

func (ck *Clerk) Get(key string) (string, int, shardgrp.Err) {
	reply, _ := ck.send(shardgrp.Args{Op: "Get", Key: key})
	return reply.Entry.Value, reply.Entry.Version, reply.Err
}

func (ck *Clerk) Put(key, value string, version int) shardgrp.Err {
	reply, wasResent := ck.send(shardgrp.Args{Op: "Put", Key: key, Value: value, Version: version})
	if wasResent && reply.Err == shardgrp.ErrVersion {
		return shardgrp.ErrMaybe
	}
	return reply.Err
}

func (ck *Clerk) send(args shardgrp.Args) (_ shardgrp.Reply, wasResent bool) {
	args.Shard = shardcfg.Key2Shard(args.Key)
	for ; ; time.Sleep(100 * time.Millisecond) {
		for _, server := range ck.sck.Query().Servers(args.Shard) {
			var reply shardgrp.Reply
			ok := ck.clnt.Call(server, "KVServer.Command", &args, &reply)
			if ok && (reply.Err == shardgrp.OK || reply.Err == shardgrp.ErrVersion) {
				return reply, wasResent
			}
			wasResent = true
		}
	}
}
