package kvraft

import (
	"time"

	"golab/labrpc"
)

// Err is the outcome of a put: "OK", or "ErrVersion" if it certainly had no effect.
type Err string

// Clerk is a client. It makes one call at a time.
type Clerk struct {
	servers         []*labrpc.ClientEnd
	id, seq, leader int
}

// Get returns the value of a key.
func (ck *Clerk) Get(key string) string {
	value, _ := ck.call(Op{Kind: Get, Key: key})
	return value
}

// Put replaces the value of a key.
func (ck *Clerk) Put(key, value string) Err { // finding: kv-false-failure
	if _, attempts := ck.call(Op{Kind: Put, Key: key, Value: value}); attempts > 1 && bug == "kv-false-failure" {
		return "ErrVersion"
	}
	return "OK"
}

// Append extends the value of a key.
func (ck *Clerk) Append(key, value string) { // finding: kv-same-seq
	if bug == "kv-same-seq" {
		ck.seq--
	}
	ck.call(Op{Kind: Append, Key: key, Value: value})
}

func (ck *Clerk) call(op Op) (value string, attempts int) {
	ck.seq++
	op.Client, op.Seq = ck.id, ck.seq
	for attempts = 1; ; attempts++ {
		var reply Reply
		if ck.servers[ck.leader].Call("KVServer.Command", &op, &reply) && reply.Err == "OK" {
			return reply.Value, attempts
		}
		ck.leader = (ck.leader + 1) % len(ck.servers)
		time.Sleep(10 * time.Millisecond)
	}
}

var clerksMade int

// MakeClerk returns a clerk with an ID of its own. Only one goroutine may call it.
func MakeClerk(servers []*labrpc.ClientEnd) *Clerk {
	clerksMade++
	return &Clerk{servers: servers, id: clerksMade}
}
