// Package raft follows Figure 2 and the lab's hints: one mutex, a dummy entry at the start of the log, a goroutine for
// each request, and rejections that name the conflicting term.
package raft

import (
	"bytes"
	"sync"
	"sync/atomic"
	"time"

	"golab/labgob"
	"golab/labrpc"
	tester "golab/tester1"
)

const (
	Follower = iota
	Candidate
	Leader
)

type LogEntry struct {
	Term    int
	Command interface{}
}

type Raft struct {
	mu        sync.Mutex
	peers     []*labrpc.ClientEnd
	persister *tester.Persister
	me        int
	dead      int32
	applyCh   chan ApplyMsg
	applyCond *sync.Cond

	state             int
	deadline          time.Time
	currentTerm       int
	votedFor          int
	log               []LogEntry // log[0] has the term of lastIncludedIndex
	lastIncludedIndex int
	snapshot          []byte
	snapshotPending   bool
	commitIndex       int
	lastApplied       int
	nextIndex         []int
	matchIndex        []int
}

func Make(peers []*labrpc.ClientEnd, me int, persister *tester.Persister, applyCh chan ApplyMsg) *Raft {
	rf := &Raft{peers: peers, persister: persister, me: me, applyCh: applyCh}
	rf.applyCond = sync.NewCond(&rf.mu)
	rf.votedFor = -1
	rf.log = []LogEntry{{}}
	rf.nextIndex = make([]int, len(peers))
	rf.matchIndex = make([]int, len(peers))
	rf.readPersist(persister.ReadRaftState())
	rf.snapshot = persister.ReadSnapshot()
	rf.resetTimer()
	go rf.ticker()
	go rf.applier()
	return rf
}

func (rf *Raft) GetState() (int, bool) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	return rf.currentTerm, rf.state == Leader
}

func (rf *Raft) Start(command interface{}) (int, int, bool) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if rf.state != Leader {
		return -1, rf.currentTerm, false
	}
	rf.log = append(rf.log, LogEntry{rf.currentTerm, command})
	rf.persist()
	return rf.lastIndex(), rf.currentTerm, true
}

func (rf *Raft) Kill() { atomic.StoreInt32(&rf.dead, 1) }

func (rf *Raft) killed() bool { return atomic.LoadInt32(&rf.dead) == 1 }

func (rf *Raft) lastIndex() int { return rf.lastIncludedIndex + len(rf.log) - 1 }

func (rf *Raft) termAt(index int) int { return rf.log[index-rf.lastIncludedIndex].Term }

func (rf *Raft) resetTimer() { rf.deadline = time.Now().Add(electionTimeout()) }

func (rf *Raft) persist() {
	w := new(bytes.Buffer)
	e := labgob.NewEncoder(w)
	must(e.Encode(rf.currentTerm))
	must(e.Encode(rf.votedFor))
	must(e.Encode(rf.log))
	must(e.Encode(rf.lastIncludedIndex))
	rf.persister.Save(w.Bytes(), rf.snapshot)
}

func (rf *Raft) readPersist(data []byte) {
	if len(data) == 0 {
		return
	}
	d := labgob.NewDecoder(bytes.NewBuffer(data))
	must(d.Decode(&rf.currentTerm))
	must(d.Decode(&rf.votedFor))
	must(d.Decode(&rf.log))
	must(d.Decode(&rf.lastIncludedIndex))
	rf.commitIndex = rf.lastIncludedIndex
	rf.lastApplied = rf.lastIncludedIndex
}

func (rf *Raft) checkTerm(term int) {
	if term > rf.currentTerm {
		rf.currentTerm = term
		rf.state = Follower
		rf.votedFor = -1
		rf.persist()
	}
}

func (rf *Raft) ticker() {
	for !rf.killed() {
		rf.mu.Lock()
		if rf.state != Leader && time.Now().After(rf.deadline) {
			rf.startElection()
		}
		rf.mu.Unlock()
		time.Sleep(electionTimeout() / 8)
	}
}

type RequestVoteArgs struct{ Term, CandidateId, LastLogIndex, LastLogTerm int }

type RequestVoteReply struct {
	Term        int
	VoteGranted bool
}

func (rf *Raft) startElection() {
	rf.currentTerm++
	rf.state = Candidate
	rf.votedFor = rf.me
	rf.persist()
	rf.resetTimer()
	args := RequestVoteArgs{rf.currentTerm, rf.me, rf.lastIndex(), rf.termAt(rf.lastIndex())}
	votes := 1
	for peer := range rf.peers {
		if peer == rf.me {
			continue
		}
		go func() {
			var reply RequestVoteReply
			if !rf.peers[peer].Call("Raft.RequestVote", &args, &reply) {
				return
			}
			rf.mu.Lock()
			defer rf.mu.Unlock()
			rf.checkTerm(reply.Term)
			if rf.state != Candidate || rf.currentTerm != args.Term || !reply.VoteGranted {
				return
			}
			votes++
			if votes > len(rf.peers)/2 {
				rf.becomeLeader()
			}
		}()
	}
}

func (rf *Raft) RequestVote(args *RequestVoteArgs, reply *RequestVoteReply) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.checkTerm(args.Term)
	reply.Term = rf.currentTerm
	if args.Term < rf.currentTerm {
		return
	}
	lastTerm := rf.termAt(rf.lastIndex())
	upToDate := args.LastLogTerm > lastTerm || args.LastLogTerm == lastTerm && args.LastLogIndex >= rf.lastIndex()
	if upToDate && (rf.votedFor == -1 || rf.votedFor == args.CandidateId) {
		rf.votedFor = args.CandidateId
		rf.persist()
		rf.resetTimer()
		reply.VoteGranted = true
	}
}

func (rf *Raft) becomeLeader() {
	rf.state = Leader
	for peer := range rf.peers {
		rf.nextIndex[peer] = rf.lastIndex() + 1
		rf.matchIndex[peer] = 0
	}
	go func(term int) {
		for !rf.killed() && rf.broadcast(term) {
			time.Sleep(heartbeatInterval)
		}
	}(rf.currentTerm)
}

// broadcast returns false once the term is over.
func (rf *Raft) broadcast(term int) bool {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if rf.currentTerm != term {
		return false
	}
	for peer, next := range rf.nextIndex {
		if peer == rf.me {
			continue
		}
		if rf.lastIncludedIndex > 0 && next <= rf.lastIncludedIndex {
			go rf.sendSnapshot(peer, &InstallSnapshotArgs{term, rf.lastIncludedIndex, rf.log[0].Term, rf.snapshot})
			continue
		}
		entries := append([]LogEntry(nil), rf.log[next-rf.lastIncludedIndex:]...)
		go rf.sendEntries(peer, &AppendEntriesArgs{term, next - 1, rf.termAt(next - 1), rf.commitIndex, entries})
	}
	return true
}

type AppendEntriesArgs struct {
	Term, PrevLogIndex, PrevLogTerm, LeaderCommit int
	Entries                                       []LogEntry
}

type AppendEntriesReply struct {
	Term, ConflictTerm, ConflictIndex, LogLength int
	Success                                      bool
}

func (rf *Raft) sendEntries(peer int, args *AppendEntriesArgs) {
	var reply AppendEntriesReply
	if !rf.peers[peer].Call("Raft.AppendEntries", args, &reply) {
		return
	}
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.checkTerm(reply.Term)
	if rf.currentTerm != args.Term {
		return
	}
	switch {
	case reply.Success:
		rf.matchIndex[peer] = max(rf.matchIndex[peer], args.PrevLogIndex+len(args.Entries))
		rf.nextIndex[peer] = rf.matchIndex[peer] + 1
		rf.advanceCommit()
	case rf.nextIndex[peer] != args.PrevLogIndex+1: // The rejection is out of date.
	case reply.ConflictTerm == 0:
		rf.nextIndex[peer] = reply.LogLength
	default:
		rf.nextIndex[peer] = reply.ConflictIndex
	}
}

func (rf *Raft) advanceCommit() {
	for n := rf.lastIndex(); n > rf.commitIndex; n-- {
		count := 1
		for _, match := range rf.matchIndex {
			if match >= n {
				count++
			}
		}
		if count > len(rf.peers)/2 && rf.termAt(n) == rf.currentTerm {
			rf.commitIndex = n
			rf.applyCond.Signal()
		}
	}
}

func (rf *Raft) AppendEntries(args *AppendEntriesArgs, reply *AppendEntriesReply) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.checkTerm(args.Term)
	reply.Term = rf.currentTerm
	if args.Term < rf.currentTerm {
		return
	}
	rf.state = Follower
	rf.resetTimer()
	reply.LogLength = rf.lastIndex() + 1
	if args.PrevLogIndex > rf.lastIndex() {
		return
	}
	if args.PrevLogIndex >= rf.lastIncludedIndex && rf.termAt(args.PrevLogIndex) != args.PrevLogTerm {
		reply.ConflictTerm = rf.termAt(args.PrevLogIndex)
		first := args.PrevLogIndex
		for first > rf.lastIncludedIndex+1 && rf.termAt(first-1) == reply.ConflictTerm {
			first--
		}
		reply.ConflictIndex = first
		return
	}
	for i, entry := range args.Entries {
		index := args.PrevLogIndex + 1 + i
		if index <= rf.lastIncludedIndex {
			continue
		}
		if index > rf.lastIndex() || rf.termAt(index) != entry.Term {
			rf.log = append(rf.log[:index-rf.lastIncludedIndex], args.Entries[i:]...)
			rf.persist()
			break
		}
	}
	if commit := min(args.LeaderCommit, args.PrevLogIndex+len(args.Entries)); commit > rf.commitIndex {
		rf.commitIndex = commit
		rf.applyCond.Signal()
	}
	reply.Success = true
}

func (rf *Raft) Snapshot(index int, snapshot []byte) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if index <= rf.lastIncludedIndex {
		return
	}
	rf.log = append([]LogEntry{{Term: rf.termAt(index)}}, rf.log[index-rf.lastIncludedIndex+1:]...)
	rf.lastIncludedIndex = index
	rf.snapshot = snapshot
	rf.persist()
}

type InstallSnapshotArgs struct {
	Term, LastIncludedIndex, LastIncludedTerm int
	Data                                      []byte
}

type InstallSnapshotReply struct{ Term int }

func (rf *Raft) sendSnapshot(peer int, args *InstallSnapshotArgs) {
	var reply InstallSnapshotReply
	if !rf.peers[peer].Call("Raft.InstallSnapshot", args, &reply) {
		return
	}
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.checkTerm(reply.Term)
	if rf.currentTerm == args.Term {
		rf.matchIndex[peer] = max(rf.matchIndex[peer], args.LastIncludedIndex)
		rf.nextIndex[peer] = rf.matchIndex[peer] + 1
	}
}

func (rf *Raft) InstallSnapshot(args *InstallSnapshotArgs, reply *InstallSnapshotReply) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.checkTerm(args.Term)
	reply.Term = rf.currentTerm
	if args.Term < rf.currentTerm {
		return
	}
	rf.state = Follower
	rf.resetTimer()
	index := args.LastIncludedIndex
	if index <= rf.commitIndex {
		return
	}
	kept := []LogEntry{{Term: args.LastIncludedTerm}}
	if index < rf.lastIndex() && rf.termAt(index) == args.LastIncludedTerm {
		kept = append(kept, rf.log[index-rf.lastIncludedIndex+1:]...)
	}
	rf.log = kept
	rf.lastIncludedIndex = index
	rf.commitIndex = index
	rf.snapshot, rf.snapshotPending = args.Data, true
	rf.persist()
	rf.applyCond.Signal()
}

func (rf *Raft) applier() {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	for !rf.killed() {
		var msg ApplyMsg
		switch {
		case rf.snapshotPending:
			rf.snapshotPending = false
			rf.lastApplied = rf.lastIncludedIndex
			msg = ApplyMsg{SnapshotValid: true, Snapshot: rf.snapshot, SnapshotTerm: rf.log[0].Term, SnapshotIndex: rf.lastApplied}
		case rf.lastApplied < rf.commitIndex:
			rf.lastApplied++
			entry := rf.log[rf.lastApplied-rf.lastIncludedIndex]
			msg = ApplyMsg{CommandValid: true, Command: entry.Command, CommandIndex: rf.lastApplied}
		default:
			rf.applyCond.Wait()
			continue
		}
		rf.mu.Unlock()
		rf.applyCh <- msg
		rf.mu.Lock()
	}
}
