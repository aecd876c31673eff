// Package shardctrler replicates the list of configurations.
package shardctrler

import (
	"encoding/gob"
	"maps"
	"math/rand"
	"slices"
	"sync/atomic"
	"time"

	"golab/labrpc"
	"golab/raft"
	"golab/rsm"
	tester "golab/tester1"
)

const NShards = 4

type Config struct {
	Num    int
	Shards [NShards]int
	Groups map[int][]string
}

type Args struct {
	Op       string
	Servers  map[int][]string
	GIDs     []int
	Num      int
	ClientId int64
	Seq      int
}

type Reply struct {
	WrongLeader bool
	Config      Config
}

// ShardCtrler needs no lock, because only DoOp uses its state.
type ShardCtrler struct {
	rsm     *rsm.RSM
	configs []Config
	lastSeq map[int64]int
}

func StartServer(servers []*labrpc.ClientEnd, me int, persister *tester.Persister) *ShardCtrler {
	gob.Register(Args{})
	sc := &ShardCtrler{configs: []Config{{Groups: map[int][]string{}}}, lastSeq: map[int64]int{}}
	sc.rsm = rsm.MakeRSM(servers, me, persister, -1, sc)
	return sc
}

func (sc *ShardCtrler) Raft() *raft.Raft { return sc.rsm.Raft() }

func (sc *ShardCtrler) Kill() { sc.Raft().Kill() }

func (sc *ShardCtrler) Command(args *Args, reply *Reply) {
	if config, ok := sc.rsm.Submit(*args); ok {
		reply.Config = config.(Config)
	} else {
		reply.WrongLeader = true
	}
}

func (sc *ShardCtrler) DoOp(req any) any {
	args, latest := req.(Args), sc.configs[len(sc.configs)-1]
	if args.Op == "Query" {
		if args.Num < 0 || args.Num > latest.Num {
			return latest
		}
		return sc.configs[args.Num]
	}
	if args.Seq > sc.lastSeq[args.ClientId] {
		groups := maps.Clone(latest.Groups)
		maps.Copy(groups, args.Servers)
		for _, gid := range args.GIDs {
			delete(groups, gid)
		}
		sc.configs = append(sc.configs, Config{latest.Num + 1, assign(groups), groups})
		sc.lastSeq[args.ClientId] = args.Seq
	}
	return Config{}
}

// assign deals the shards out in turn. Unlike the lab's, it does not minimize moves.
func assign(groups map[int][]string) (shards [NShards]int) {
	var gids []int
	for gid := range groups {
		gids = append(gids, gid)
	}
	slices.Sort(gids)
	for shard := 0; shard < NShards && len(gids) > 0; shard++ {
		shards[shard] = gids[shard%len(gids)]
	}
	return shards
}

type Clerk struct {
	servers     []*labrpc.ClientEnd
	id          int64
	leader, seq int
	closed      atomic.Bool
}

func MakeClerk(servers []*labrpc.ClientEnd) *Clerk {
	return &Clerk{servers: servers, id: rand.Int63()}
}

func (ck *Clerk) Query(num int) Config { return ck.send(Args{Op: "Query", Num: num}) }

func (ck *Clerk) Join(servers map[int][]string) { ck.send(Args{Op: "Join", Servers: servers}) }

func (ck *Clerk) Leave(gids []int) { ck.send(Args{Op: "Leave", GIDs: gids}) }

// Close makes all calls give up.
func (ck *Clerk) Close() { ck.closed.Store(true) }

func (ck *Clerk) send(args Args) Config {
	ck.seq++
	args.ClientId, args.Seq = ck.id, ck.seq
	for !ck.closed.Load() {
		var reply Reply
		if ck.servers[ck.leader].Call("ShardCtrler.Command", &args, &reply) && !reply.WrongLeader {
			return reply.Config
		}
		ck.leader = (ck.leader + 1) % len(ck.servers)
		time.Sleep(50 * time.Millisecond)
	}
	return Config{}
}
