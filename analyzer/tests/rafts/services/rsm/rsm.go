// Package rsm replicates a state machine with Raft. The sharded services share it.
package rsm

import (
	"encoding/gob"
	"math/rand"
	"sync"
	"time"

	"golab/labrpc"
	"golab/raft"
	tester "golab/tester1"
)

type Op struct {
	Id  int64
	Req any
}

type StateMachine interface{ DoOp(req any) any }

// Snapshotter is a StateMachine whose log can be compacted.
type Snapshotter interface {
	Snapshot() []byte
	Restore(data []byte)
}

type RSM struct {
	mu           sync.Mutex
	rf           *raft.Raft
	persister    *tester.Persister
	maxraftstate int
	sm           StateMachine
	waiters      map[int64]chan any
}

func MakeRSM(servers []*labrpc.ClientEnd, me int, persister *tester.Persister, maxraftstate int, sm StateMachine) *RSM {
	gob.Register(Op{})
	rsm := &RSM{persister: persister, maxraftstate: maxraftstate, sm: sm, waiters: map[int64]chan any{}}
	if data := persister.ReadSnapshot(); len(data) > 0 {
		sm.(Snapshotter).Restore(data)
	}
	applyCh := make(chan raft.ApplyMsg)
	rsm.rf = raft.Make(servers, me, persister, applyCh)
	go rsm.reader(applyCh)
	return rsm
}

func (rsm *RSM) Raft() *raft.Raft { return rsm.rf }

// Submit returns the result of DoOp. If it returns false, the request may still be applied.
func (rsm *RSM) Submit(req any) (any, bool) {
	op, done := Op{rand.Int63(), req}, make(chan any, 1)
	rsm.mu.Lock()
	rsm.waiters[op.Id] = done
	rsm.mu.Unlock()
	defer func() {
		rsm.mu.Lock()
		delete(rsm.waiters, op.Id)
		rsm.mu.Unlock()
	}()
	if _, _, isLeader := rsm.rf.Start(op); !isLeader {
		return nil, false
	}
	select {
	case result := <-done:
		return result, true
	case <-time.After(time.Second):
		return nil, false
	}
}

func (rsm *RSM) reader(applyCh chan raft.ApplyMsg) {
	for msg := range applyCh {
		if msg.SnapshotValid {
			rsm.sm.(Snapshotter).Restore(msg.Snapshot)
			continue
		}
		op := msg.Command.(Op)
		result := rsm.sm.DoOp(op.Req)
		rsm.mu.Lock()
		if done, ok := rsm.waiters[op.Id]; ok {
			done <- result
		}
		rsm.mu.Unlock()
		if rsm.maxraftstate >= 0 && len(rsm.persister.ReadRaftState()) >= rsm.maxraftstate {
			rsm.rf.Snapshot(msg.CommandIndex, rsm.sm.(Snapshotter).Snapshot())
		}
	}
}
