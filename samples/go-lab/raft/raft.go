// Package raft is a small Raft with the interface of the 6.824 labs, and with
// bugs that LAB_BUG enables. It contains no tracing code.
//
// In the tests, the tester decides which peer times out and when,
// so that the outcome of an election does not depend on the machine's load.
package raft

import (
	"bytes"
	"sync"

	"golab/labgob"
	"golab/labrpc"
	tester "golab/tester1"
)

// ApplyMsg delivers a committed command or a snapshot to the service.
type ApplyMsg struct {
	CommandValid, SnapshotValid bool

	Command      interface{}
	CommandIndex int

	Snapshot                    []byte
	SnapshotIndex, SnapshotTerm int
}

// Role is a peer's role in its current term.
type Role int

const (
	Follower Role = iota
	Candidate
	Leader
)

const noVote = -1

// Entry is one command in the log.
type Entry struct {
	Term    int
	Command interface{}
}

// Raft is one peer.
type Raft struct {
	peers     []*labrpc.ClientEnd
	me        int
	persister *tester.Persister
	timeouts  chan struct{}  // election timeouts, from the tester
	done      chan struct{}  // closed by Kill
	ballots   sync.WaitGroup // lets the tester wait until all votes are processed

	mu                sync.Mutex
	applicable        *sync.Cond
	role              Role
	currentTerm       int
	votedFor          int
	log               []Entry // log[0] is the last entry that the snapshot covers
	lastIncludedIndex int
	snapshot          []byte
	commitIndex       int
	lastApplied       int
	nextIndex         []int
	matchIndex        []int
	hasHeard          bool // from a leader, since the timer last looked
}

// Make starts a peer from the state in persister. It closes applyCh after Kill.
func Make(peers []*labrpc.ClientEnd, me int, persister *tester.Persister, applyCh chan ApplyMsg) *Raft {
	rf := &Raft{
		peers: peers, me: me, persister: persister,
		timeouts: make(chan struct{}), done: make(chan struct{}),
		votedFor: noVote, log: []Entry{{}}, snapshot: persister.ReadSnapshot(),
	}
	rf.applicable = sync.NewCond(&rf.mu)
	rf.readPersist(persister.ReadRaftState())
	rf.startTimer()
	go rf.ticker()
	go rf.applier(applyCh)
	return rf
}

// GetState returns the current term, and whether this peer considers itself the leader.
func (rf *Raft) GetState() (int, bool) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	return rf.currentTerm, rf.role == Leader
}

// Start appends a command if this peer is the leader, and returns its index and term.
func (rf *Raft) Start(command interface{}) (int, int, bool) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if rf.role != Leader {
		return -1, rf.currentTerm, false
	}
	rf.log = append(rf.log, Entry{rf.currentTerm, command})
	rf.persist()
	return rf.lastIndex(), rf.currentTerm, true
}

// Kill stops the peer's goroutines.
func (rf *Raft) Kill() {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	close(rf.done)
	rf.applicable.Broadcast()
}

func (rf *Raft) killed() bool {
	select {
	case <-rf.done:
		return true
	default:
		return false
	}
}

func (rf *Raft) lastIndex() int { return rf.lastIncludedIndex + len(rf.log) - 1 }

func (rf *Raft) entry(index int) Entry { return rf.log[index-rf.lastIncludedIndex] }

// observe adopts a newer term.
func (rf *Raft) observe(term int) {
	if term > rf.currentTerm {
		rf.currentTerm = term
		rf.role = Follower
		rf.votedFor = noVote
		rf.persist()
	}
}

func (rf *Raft) persist() {
	var buffer bytes.Buffer
	encoder := labgob.NewEncoder(&buffer)
	must(encoder.Encode(rf.currentTerm))
	must(encoder.Encode(rf.votedFor))
	must(encoder.Encode(rf.lastIncludedIndex))
	must(encoder.Encode(rf.log))
	rf.persister.Save(buffer.Bytes(), rf.snapshot)
}

func (rf *Raft) readPersist(data []byte) {
	if len(data) == 0 {
		return
	}
	decoder := labgob.NewDecoder(bytes.NewReader(data))
	must(decoder.Decode(&rf.currentTerm))
	must(decoder.Decode(&rf.votedFor))
	must(decoder.Decode(&rf.lastIncludedIndex))
	must(decoder.Decode(&rf.log))
	rf.commitIndex = rf.lastIncludedIndex
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func (rf *Raft) applier(applyCh chan ApplyMsg) {
	defer close(applyCh)
	for msg, ok := rf.nextToApply(); ok; msg, ok = rf.nextToApply() {
		applyCh <- msg
	}
}

// nextToApply waits for a message for the service. It returns false after Kill.
func (rf *Raft) nextToApply() (ApplyMsg, bool) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	for !rf.killed() {
		if rf.lastApplied < rf.lastIncludedIndex {
			rf.lastApplied = rf.lastIncludedIndex
			return ApplyMsg{SnapshotValid: true, Snapshot: rf.snapshot, SnapshotIndex: rf.lastApplied, SnapshotTerm: rf.log[0].Term}, true
		}
		if rf.lastApplied < rf.commitIndex {
			rf.lastApplied++
			return ApplyMsg{CommandValid: true, Command: rf.entry(rf.lastApplied).Command, CommandIndex: rf.lastApplied}, true
		}
		rf.applicable.Wait()
	}
	return ApplyMsg{}, false
}
