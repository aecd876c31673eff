// The election timer, which the tests turn off.

package raft

import (
	"math/rand"
	"sync/atomic"
	"time"

	"golab/labrpc"
	tester "golab/tester1"
)

var isScripted int32

// MakeScripted is Make for a process whose tester starts all elections.
func MakeScripted(peers []*labrpc.ClientEnd, me int, persister *tester.Persister, applyCh chan ApplyMsg) *Raft {
	atomic.StoreInt32(&isScripted, 1)
	return Make(peers, me, persister, applyCh)
}

func (rf *Raft) startTimer() {
	if atomic.LoadInt32(&isScripted) == 0 {
		go rf.timer()
	}
}

func (rf *Raft) timer() {
	for !rf.killed() {
		time.Sleep(time.Duration(150+rand.Intn(150)) * time.Millisecond)
		rf.mu.Lock()
		isDue := !rf.killed() && !rf.hasHeard && rf.role != Leader
		rf.hasHeard = false
		rf.mu.Unlock()
		if isDue {
			rf.ballots.Add(len(rf.peers) - 1)
			rf.startElection()
		}
	}
}
