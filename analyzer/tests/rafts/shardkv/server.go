// Package shardkv is the sharded service of the labs until 2024. A group takes one configuration at a time, and pulls
// its new shards from their previous owners. It serves its other shards meanwhile.
package shardkv

import (
	"bytes"
	"encoding/gob"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"golab/labgob"
	"golab/labrpc"
	"golab/raft"
	"golab/rsm"
	"golab/shardkv/shardctrler"
	tester "golab/tester1"
)

const pollInterval = 150 * time.Millisecond

type Err string

const (
	OK             Err = "OK"
	ErrWrongGroup  Err = "ErrWrongGroup"
	ErrWrongLeader Err = "ErrWrongLeader"
	ErrNotReady    Err = "ErrNotReady"
)

type CommandArgs struct {
	Op, Key, Value string
	ClientId       int64
	Seq            int
}

type CommandReply struct {
	Err   Err
	Value string
}

// PullArgs names a shard, and the configuration in which it moves.
type PullArgs struct{ Shard, Num int }

type PullReply struct {
	Err     Err
	Data    map[string]string
	LastSeq map[int64]int
}

type Install struct {
	Args  PullArgs
	Reply PullReply
}

type ShardKV struct {
	mu       sync.Mutex
	rsm      *rsm.RSM
	rf       *raft.Raft
	gid      int
	mck      *shardctrler.Clerk
	make_end func(string) *labrpc.ClientEnd
	dead     atomic.Bool

	config  shardctrler.Config
	data    map[string]string
	lastSeq map[int64]int
	missing map[int][]string // By shard, the servers that have it.
}

func StartServer(servers []*labrpc.ClientEnd, me int, persister *tester.Persister, maxraftstate int, gid int,
	ctrlers []*labrpc.ClientEnd, make_end func(string) *labrpc.ClientEnd) *ShardKV {
	for _, request := range []any{CommandArgs{}, PullArgs{}, Install{}, shardctrler.Config{}} {
		gob.Register(request)
	}
	kv := &ShardKV{gid: gid, mck: shardctrler.MakeClerk(ctrlers), make_end: make_end}
	kv.data, kv.lastSeq, kv.missing = map[string]string{}, map[int64]int{}, map[int][]string{}
	kv.rsm = rsm.MakeRSM(servers, me, persister, maxraftstate, kv)
	kv.rf = kv.rsm.Raft()
	go kv.poller()
	return kv
}

func (kv *ShardKV) Kill() {
	kv.dead.Store(true)
	kv.mck.Close()
	kv.rf.Kill()
}

func (kv *ShardKV) Command(args *CommandArgs, reply *CommandReply) {
	if result, ok := kv.rsm.Submit(*args); ok {
		*reply = result.(CommandReply)
	} else {
		reply.Err = ErrWrongLeader
	}
}

func (kv *ShardKV) Pull(args *PullArgs, reply *PullReply) {
	if result, ok := kv.rsm.Submit(*args); ok {
		*reply = result.(PullReply)
	} else {
		reply.Err = ErrWrongLeader
	}
}

func (kv *ShardKV) poller() {
	for ; !kv.dead.Load(); time.Sleep(pollInterval) {
		if _, isLeader := kv.rf.GetState(); !isLeader {
			continue
		}
		kv.mu.Lock()
		num, missing := kv.config.Num, maps.Clone(kv.missing)
		kv.mu.Unlock()
		for shard := range shardctrler.NShards {
			kv.fetch(PullArgs{Shard: shard, Num: num}, missing[shard])
		}
		if len(missing) > 0 {
			continue
		}
		if next := kv.mck.Query(num + 1); next.Num == num+1 {
			kv.rsm.Submit(next)
		}
	}
}

func (kv *ShardKV) fetch(args PullArgs, servers []string) {
	for _, server := range servers {
		var reply PullReply
		if kv.make_end(server).Call("ShardKV.Pull", &args, &reply) && reply.Err == OK {
			kv.rsm.Submit(Install{args, reply})
			return
		}
	}
}

func (kv *ShardKV) DoOp(req any) any {
	kv.mu.Lock()
	defer kv.mu.Unlock()
	switch req := req.(type) {
	case CommandArgs:
		return kv.execute(req)
	case PullArgs:
		return kv.handOver(req)
	case Install:
		kv.install(req.Args, req.Reply)
	case shardctrler.Config:
		kv.reconfigure(req)
	}
	return nil
}

func (kv *ShardKV) execute(args CommandArgs) CommandReply {
	shard := key2shard(args.Key)
	if kv.config.Shards[shard] != kv.gid || kv.missing[shard] != nil {
		return CommandReply{Err: ErrWrongGroup}
	}
	if args.Op == "Get" {
		return CommandReply{Err: OK, Value: kv.data[args.Key]}
	}
	if args.Seq > kv.lastSeq[args.ClientId] {
		if args.Op == "Put" {
			kv.data[args.Key] = args.Value
		} else {
			kv.data[args.Key] += args.Value
		}
		kv.lastSeq[args.ClientId] = args.Seq
	}
	return CommandReply{Err: OK}
}

func (kv *ShardKV) reconfigure(next shardctrler.Config) {
	if next.Num != kv.config.Num+1 || len(kv.missing) > 0 {
		return
	}
	for shard, owner := range kv.config.Shards {
		if next.Shards[shard] == kv.gid && owner != kv.gid && owner != 0 {
			kv.missing[shard] = kv.config.Groups[owner]
		}
	}
	kv.config = next
}

// handOver can read the current data, because a shard cannot come back before its next owner has installed it.
func (kv *ShardKV) handOver(args PullArgs) PullReply {
	if kv.config.Num < args.Num {
		return PullReply{Err: ErrNotReady}
	}
	data := map[string]string{}
	for key, value := range kv.data {
		if key2shard(key) == args.Shard {
			data[key] = value
		}
	}
	return PullReply{Err: OK, Data: data, LastSeq: maps.Clone(kv.lastSeq)}
}

func (kv *ShardKV) install(args PullArgs, reply PullReply) {
	if args.Num != kv.config.Num || kv.missing[args.Shard] == nil {
		return
	}
	for key, value := range reply.Data {
		kv.data[key] = value
	}
	for client, seq := range reply.LastSeq {
		kv.lastSeq[client] = max(kv.lastSeq[client], seq)
	}
	delete(kv.missing, args.Shard)
}

func (kv *ShardKV) Snapshot() []byte {
	kv.mu.Lock()
	defer kv.mu.Unlock()
	w := new(bytes.Buffer)
	e := labgob.NewEncoder(w)
	must(e.Encode(kv.data))
	must(e.Encode(kv.lastSeq))
	must(e.Encode(kv.missing))
	must(e.Encode(kv.config))
	return w.Bytes()
}

func (kv *ShardKV) Restore(snapshot []byte) {
	kv.mu.Lock()
	defer kv.mu.Unlock()
	kv.data, kv.lastSeq, kv.missing = nil, nil, nil
	d := labgob.NewDecoder(bytes.NewBuffer(snapshot))
	must(d.Decode(&kv.data))
	must(d.Decode(&kv.lastSeq))
	must(d.Decode(&kv.missing))
	var config shardctrler.Config
	must(d.Decode(&config))
	kv.config = config
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
