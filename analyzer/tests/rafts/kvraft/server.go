// Package kvraft is the key/value service of the labs until 2024: one applier, a channel for each index that a handler
// waits for, and a table of each client's latest write.
package kvraft

import (
	"bytes"
	"encoding/gob"
	"sync"
	"time"

	"golab/labgob"
	"golab/labrpc"
	"golab/raft"
	tester "golab/tester1"
)

type Err string

const (
	OK             Err = "OK"
	ErrWrongLeader Err = "ErrWrongLeader"
	ErrTimeout     Err = "ErrTimeout"
)

type GetArgs struct {
	Key      string
	ClientId int64
	Seq      int
}

type GetReply struct {
	Err   Err
	Value string
}

type PutAppendArgs struct {
	Key, Value, Op string
	ClientId       int64
	Seq            int
}

type PutAppendReply struct{ Err Err }

type Op struct {
	Kind, Key, Value string
	ClientId         int64
	Seq              int
}

type result struct {
	op    Op
	err   Err
	value string
}

type KVServer struct {
	mu           sync.Mutex
	rf           *raft.Raft
	persister    *tester.Persister
	maxraftstate int
	waiters      map[int]chan result

	data    map[string]string
	lastSeq map[int64]int
}

func StartKVServer(servers []*labrpc.ClientEnd, me int, persister *tester.Persister, maxraftstate int) *KVServer {
	gob.Register(Op{})
	kv := &KVServer{persister: persister, maxraftstate: maxraftstate, waiters: map[int]chan result{}}
	kv.data = map[string]string{}
	kv.lastSeq = map[int64]int{}
	kv.restore(persister.ReadSnapshot())
	applyCh := make(chan raft.ApplyMsg)
	kv.rf = raft.Make(servers, me, persister, applyCh)
	go kv.applier(applyCh)
	return kv
}

func (kv *KVServer) Kill() { kv.rf.Kill() }

func (kv *KVServer) Get(args *GetArgs, reply *GetReply) {
	res := kv.submit(Op{Kind: "Get", Key: args.Key, ClientId: args.ClientId, Seq: args.Seq})
	reply.Err, reply.Value = res.err, res.value
}

func (kv *KVServer) PutAppend(args *PutAppendArgs, reply *PutAppendReply) {
	res := kv.submit(Op{Kind: args.Op, Key: args.Key, Value: args.Value, ClientId: args.ClientId, Seq: args.Seq})
	reply.Err = res.err
}

func (kv *KVServer) submit(op Op) result {
	kv.mu.Lock()
	index, _, isLeader := kv.rf.Start(op)
	if !isLeader {
		kv.mu.Unlock()
		return result{err: ErrWrongLeader}
	}
	done := make(chan result, 1)
	kv.waiters[index] = done
	kv.mu.Unlock()
	select {
	case res := <-done:
		if res.op != op {
			return result{err: ErrWrongLeader}
		}
		return res
	case <-time.After(time.Second):
		return result{err: ErrTimeout}
	}
}

func (kv *KVServer) applier(applyCh chan raft.ApplyMsg) {
	for msg := range applyCh {
		kv.mu.Lock()
		if msg.SnapshotValid {
			kv.restore(msg.Snapshot)
		} else if op, ok := msg.Command.(Op); ok {
			kv.finish(msg.CommandIndex, kv.execute(op))
		}
		kv.mu.Unlock()
	}
}

func (kv *KVServer) execute(op Op) result {
	if op.Kind == "Get" {
		return result{op: op, err: OK, value: kv.data[op.Key]}
	}
	if op.Seq > kv.lastSeq[op.ClientId] {
		if op.Kind == "Put" {
			kv.data[op.Key] = op.Value
		} else {
			kv.data[op.Key] += op.Value
		}
		kv.lastSeq[op.ClientId] = op.Seq
	}
	return result{op: op, err: OK}
}

func (kv *KVServer) finish(index int, res result) {
	if done, ok := kv.waiters[index]; ok {
		done <- res
		delete(kv.waiters, index)
	}
	if kv.maxraftstate >= 0 && len(kv.persister.ReadRaftState()) >= kv.maxraftstate {
		kv.rf.Snapshot(index, kv.snapshot())
	}
}

func (kv *KVServer) snapshot() []byte {
	w := new(bytes.Buffer)
	e := labgob.NewEncoder(w)
	if e.Encode(kv.data) != nil || e.Encode(kv.lastSeq) != nil {
		panic("cannot encode the snapshot")
	}
	return w.Bytes()
}

func (kv *KVServer) restore(snapshot []byte) {
	if len(snapshot) == 0 {
		return
	}
	var data map[string]string
	var lastSeq map[int64]int
	d := labgob.NewDecoder(bytes.NewBuffer(snapshot))
	if d.Decode(&data) != nil || d.Decode(&lastSeq) != nil {
		panic("cannot decode the snapshot")
	}
	kv.data = data
	kv.lastSeq = lastSeq
}
