package shardkv

import (
	"math/rand"
	"time"

	"golab/labrpc"
	"golab/shardkv/shardctrler"
)

func key2shard(key string) int { return int(key[0]) % shardctrler.NShards }

type Clerk struct {
	sm       *shardctrler.Clerk
	config   shardctrler.Config
	make_end func(string) *labrpc.ClientEnd
	id       int64
	seq      int
}

func MakeClerk(ctrlers []*labrpc.ClientEnd, make_end func(string) *labrpc.ClientEnd) *Clerk {
	return &Clerk{sm: shardctrler.MakeClerk(ctrlers), make_end: make_end, id: rand.Int63()}
}

func (ck *Clerk) Get(key string) string { return ck.send("Get", key, "") }

func (ck *Clerk) Put(key, value string) { ck.send("Put", key, value) }

func (ck *Clerk) Append(key, value string) { ck.send("Append", key, value) }

func (ck *Clerk) send(op, key, value string) string {
	ck.seq++
	args := CommandArgs{Op: op, Key: key, Value: value, ClientId: ck.id, Seq: ck.seq}
	for {
		gid := ck.config.Shards[key2shard(key)]
		for _, server := range ck.config.Groups[gid] {
			var reply CommandReply
			ok := ck.make_end(server).Call("ShardKV.Command", &args, &reply)
			if ok && reply.Err == OK {
				return reply.Value
			}
			if ok && reply.Err == ErrWrongGroup {
				break
			}
		}
		time.Sleep(pollInterval)
		ck.config = ck.sm.Query(-1)
	}
}
