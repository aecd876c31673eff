package kvraft

import (
	"math/rand"
	"time"

	"golab/labrpc"
)

type Clerk struct {
	servers []*labrpc.ClientEnd
	leader  int
	id      int64
	seq     int
}

func MakeClerk(servers []*labrpc.ClientEnd) *Clerk {
	return &Clerk{servers: servers, id: rand.Int63()}
}

func (ck *Clerk) Get(key string) string {
	ck.seq++
	args := GetArgs{Key: key, ClientId: ck.id, Seq: ck.seq}
	for {
		var reply GetReply
		ok := ck.servers[ck.leader].Call("KVServer.Get", &args, &reply)
		if ok && reply.Err == OK {
			return reply.Value
		}
		ck.tryNextServer()
	}
}

func (ck *Clerk) PutAppend(key, value, op string) {
	ck.seq++
	args := PutAppendArgs{Key: key, Value: value, Op: op, ClientId: ck.id, Seq: ck.seq}
	for {
		var reply PutAppendReply
		ok := ck.servers[ck.leader].Call("KVServer.PutAppend", &args, &reply)
		if ok && reply.Err == OK {
			return
		}
		ck.tryNextServer()
	}
}

func (ck *Clerk) Put(key, value string) { ck.PutAppend(key, value, "Put") }

func (ck *Clerk) Append(key, value string) { ck.PutAppend(key, value, "Append") }

func (ck *Clerk) tryNextServer() {
	ck.leader = (ck.leader + 1) % len(ck.servers)
	time.Sleep(100 * time.Millisecond)
}
