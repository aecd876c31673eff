// Package kvraft is a small key/value service on the sample's Raft, with bugs
// that LAB_BUG enables. A "finding:" comment marks a line that the first finding
// must show; .ci/go-service checks it.
package kvraft

import (
	"bytes"
	"encoding/gob"
	"os"
	"sort"
	"sync"
	"time"

	"golab/labgob"
	"golab/labrpc"
	"golab/raft"
	tester "golab/tester1"
)

var bug = os.Getenv("LAB_BUG")

const (
	commitTimeout    = time.Second
	snapshotInterval = 5 // entries
)

// Kind is the operation of a request.
type Kind int

const (
	Get Kind = iota
	Put
	Append
)

// Op is a request, and the command that it becomes.
type Op struct {
	Kind        Kind
	Key, Value  string
	Client, Seq int
}

// Reply has an Err of "OK" or "ErrWrongLeader".
type Reply struct{ Err, Value string }

type result struct {
	op    Op
	value string
}

// KVServer is one replica.
type KVServer struct {
	rf *raft.Raft

	mu      sync.Mutex
	data    map[string]string
	lastSeq map[int]int // by client
	keys    []string    // sorted
	history []string
	waiters map[int]chan result // by index
}

// StartKVServer starts a replica from the state in persister.
func StartKVServer(servers []*labrpc.ClientEnd, me int, persister *tester.Persister) *KVServer {
	gob.Register(Op{})
	kv := &KVServer{data: map[string]string{}, lastSeq: map[int]int{}, waiters: map[int]chan result{}}
	applyCh := make(chan raft.ApplyMsg)
	kv.rf = makeRaft(servers, me, persister, applyCh)
	go kv.applier(applyCh)
	return kv
}

// Command handles a clerk's request.
func (kv *KVServer) Command(op *Op, reply *Reply) {
	command := *op
	if bug == "kv-wrong-command" && op.Kind == Append {
		command.Kind = Put
	}
	if bug == "kv-no-client" {
		command.Client = 0
	}
	reply.Err = "ErrWrongLeader"
	done := make(chan result, 1)
	kv.mu.Lock()
	index, _, isLeader := kv.rf.Start(command) // finding: kv-wrong-command kv-wrong-entry
	if isLeader {
		kv.waiters[index] = done
	}
	kv.mu.Unlock()
	if !isLeader {
		return
	}
	select {
	case applied := <-done:
		if applied.op.Client == op.Client && applied.op.Seq == op.Seq || bug == "kv-wrong-entry" {
			reply.Err, reply.Value = "OK", applied.value
		}
	case <-time.After(commitTimeout):
	}
}

func (kv *KVServer) applier(applyCh chan raft.ApplyMsg) {
	for msg := range applyCh {
		kv.mu.Lock()
		if msg.SnapshotValid { // finding: kv-no-restore
			kv.restore(msg.Snapshot)
		} else {
			op := msg.Command.(Op)
			kv.execute(op)
			if done := kv.waiters[msg.CommandIndex]; done != nil {
				done <- result{op, kv.data[op.Key]}
				delete(kv.waiters, msg.CommandIndex)
			}
			if msg.CommandIndex%snapshotInterval == 0 {
				kv.rf.Snapshot(msg.CommandIndex, kv.snapshot())
			}
		}
		kv.mu.Unlock()
	}
}

func (kv *KVServer) execute(op Op) {
	if op.Kind == Get || op.Seq <= kv.lastSeq[op.Client] && bug != "kv-no-duplicate-check" {
		return
	}
	_, exists := kv.data[op.Key]
	if op.Kind == Append || bug == "kv-put-as-append" {
		kv.data[op.Key] += op.Value // finding: kv-no-duplicate-check kv-put-as-append
	} else {
		kv.data[op.Key] = op.Value
	}
	kv.lastSeq[op.Client] = op.Seq
	if !exists {
		kv.listKeys()
	}
	if bug == "kv-growth" {
		kv.history = append(kv.history, op.Value) // finding: kv-growth
	}
}

func (kv *KVServer) listKeys() {
	var keys []string
	for key := range kv.data { // finding: kv-map-order
		keys = append(keys, key)
	}
	if bug != "kv-map-order" {
		sort.Strings(keys)
	}
	kv.keys = keys
}

func (kv *KVServer) snapshot() []byte {
	var buffer bytes.Buffer
	encoder := labgob.NewEncoder(&buffer)
	must(encoder.Encode(kv.data))
	must(encoder.Encode(kv.keys))
	if bug != "kv-snapshot-field" {
		must(encoder.Encode(kv.lastSeq))
	}
	must(encoder.Encode(kv.history)) // finding: kv-snapshot-field
	return buffer.Bytes()
}

func (kv *KVServer) restore(snapshot []byte) {
	if bug == "kv-no-restore" {
		return
	}
	decoder := labgob.NewDecoder(bytes.NewReader(snapshot))
	must(decoder.Decode(&kv.data))
	must(decoder.Decode(&kv.keys))
	if bug != "kv-snapshot-field" {
		must(decoder.Decode(&kv.lastSeq))
	}
	must(decoder.Decode(&kv.history))
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// Kill stops the server's Raft.
func (kv *KVServer) Kill() { kv.rf.Kill() }

// makeRaft is a variable so that the tests can turn the election timer off.
var makeRaft = raft.Make
