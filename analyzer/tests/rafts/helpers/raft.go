// Package raft hides its state behind helpers: for the lock, for each change of role, and in types for the log and for
// a follower's progress. It asserts its invariants, and a new leader appends a no-op.
package raft

import (
	"bytes"
	"slices"
	"sync"
	"time"

	"golab/labgob"
	"golab/labrpc"
	tester "golab/tester1"
)

type Role int

const (
	RoleFollower Role = iota + 1
	RoleCandidate
	RoleLeader
)

const nobody = -1

func assert(condition bool, message string) {
	if !condition {
		panic(message)
	}
}

type Entry struct {
	Term    int
	Command interface{} // nil for a no-op
}

// Log holds the entries from index Offset on. The first one is part of the snapshot.
type Log struct {
	Entries []Entry
	Offset  int
}

func (l *Log) lastIndex() int { return l.Offset + len(l.Entries) - 1 }

func (l *Log) lastTerm() int { return l.get(l.lastIndex()).Term }

func (l *Log) get(index int) Entry {
	assert(l.Offset <= index && index <= l.lastIndex(), "no such entry")
	return l.Entries[index-l.Offset]
}

func (l *Log) matches(index, term int) bool {
	return index < l.Offset || index <= l.lastIndex() && l.get(index).Term == term
}

func (l *Log) tail(index int) []Entry { return slices.Clone(l.Entries[index-l.Offset:]) }

func (l *Log) add(entries ...Entry) { l.Entries = append(l.Entries, entries...) }

func (l *Log) truncate(index int) { l.Entries = l.Entries[:index-l.Offset] }

func (l *Log) reset(offset int, entries []Entry) { l.Offset, l.Entries = offset, entries }

type Progress struct{ next, match int }

type Raft struct {
	mu        sync.Mutex
	changed   *sync.Cond
	peers     []*labrpc.ClientEnd
	persister *tester.Persister
	me        int

	dead        bool
	role        Role
	electionAt  time.Time
	currentTerm int
	votedFor    int
	log         Log
	snapshot    []byte
	commitIndex int
	lastApplied int
	progress    []Progress
}

type RequestVoteArgs struct{ Term, CandidateId, LastLogIndex, LastLogTerm int }

type RequestVoteReply struct {
	Term        int
	VoteGranted bool
}

type AppendEntriesArgs struct {
	Term, PrevLogIndex, PrevLogTerm, LeaderCommit int
	Entries                                       []Entry
}

type AppendEntriesReply struct {
	Term, NextTry int
	Success       bool
}

type InstallSnapshotArgs struct {
	Term, LastIncludedIndex, LastIncludedTerm int
	Data                                      []byte
}

type InstallSnapshotReply struct{ Term int }

func Make(peers []*labrpc.ClientEnd, me int, persister *tester.Persister, applyCh chan ApplyMsg) *Raft {
	rf := &Raft{peers: peers, persister: persister, me: me, role: RoleFollower, votedFor: nobody}
	rf.changed = sync.NewCond(&rf.mu)
	rf.progress = make([]Progress, len(peers))
	rf.log.add(Entry{})
	rf.load(persister.ReadRaftState())
	rf.resetElectionTimer()
	go rf.ticker()
	go rf.applier(applyCh)
	return rf
}

func (rf *Raft) lock() { rf.mu.Lock() }

func (rf *Raft) unlock() { rf.mu.Unlock() }

func (rf *Raft) GetState() (int, bool) {
	rf.lock()
	defer rf.unlock()
	return rf.currentTerm, rf.role == RoleLeader
}

func (rf *Raft) Start(command interface{}) (int, int, bool) {
	rf.lock()
	defer rf.unlock()
	if rf.role != RoleLeader {
		return 0, 0, false
	}
	rf.log.add(Entry{rf.currentTerm, command})
	rf.save()
	return rf.log.lastIndex(), rf.currentTerm, true
}

func (rf *Raft) Kill() {
	rf.lock()
	defer rf.unlock()
	rf.dead = true
	rf.changed.Broadcast()
}

func (rf *Raft) save() {
	var buffer bytes.Buffer
	encoder := labgob.NewEncoder(&buffer)
	must(encoder.Encode(rf.currentTerm))
	must(encoder.Encode(rf.votedFor))
	must(encoder.Encode(rf.log))
	rf.persister.Save(buffer.Bytes(), rf.snapshot)
}

func (rf *Raft) load(data []byte) {
	if len(data) == 0 {
		return
	}
	decoder := labgob.NewDecoder(bytes.NewReader(data))
	must(decoder.Decode(&rf.currentTerm))
	must(decoder.Decode(&rf.votedFor))
	must(decoder.Decode(&rf.log))
	rf.snapshot = rf.persister.ReadSnapshot()
	rf.commitTo(rf.log.Offset)
	rf.appliedTo(rf.log.Offset)
}

func (rf *Raft) resetElectionTimer() { rf.electionAt = time.Now().Add(electionTimeout()) }

func (rf *Raft) setRole(role Role) { rf.role = role }

func (rf *Raft) setVote(peer int) {
	rf.votedFor = peer
	rf.save()
}

func (rf *Raft) setNext(peer, index int) { rf.progress[peer].next = index }

func (rf *Raft) appliedTo(index int) { rf.lastApplied = index }

func (rf *Raft) commitTo(index int) {
	if index > rf.commitIndex {
		rf.commitIndex = index
		rf.changed.Broadcast()
	}
}

func (rf *Raft) updateTerm(term int) {
	if term > rf.currentTerm {
		rf.currentTerm = term
		rf.setRole(RoleFollower)
		rf.setVote(nobody)
	}
}

func (rf *Raft) is(role Role, term int) bool { return rf.role == role && rf.currentTerm == term }

func (rf *Raft) isQuorum(count int) bool { return count > len(rf.peers)/2 }

func (rf *Raft) eachOther(visit func(peer int)) {
	for peer := range rf.peers {
		if peer != rf.me {
			visit(peer)
		}
	}
}

func (rf *Raft) call(peer int, method string, args, reply interface{}) bool {
	return rf.peers[peer].Call("Raft."+method, args, reply)
}

func (rf *Raft) ticker() {
	rf.lock()
	defer rf.unlock()
	for !rf.dead {
		if rf.role == RoleLeader {
			rf.resetElectionTimer()
			rf.eachOther(rf.replicate)
		} else if !time.Now().Before(rf.electionAt) {
			rf.becomeCandidate()
		}
		pause := min(heartbeatInterval, time.Until(rf.electionAt))
		rf.unlock()
		time.Sleep(pause)
		rf.lock()
	}
}

func (rf *Raft) becomeCandidate() {
	rf.currentTerm++
	rf.setRole(RoleCandidate)
	rf.setVote(rf.me)
	rf.resetElectionTimer()
	args := RequestVoteArgs{rf.currentTerm, rf.me, rf.log.lastIndex(), rf.log.lastTerm()}
	voters := map[int]bool{rf.me: true}
	rf.eachOther(func(peer int) { go rf.requestVote(peer, args, voters) })
}

func (rf *Raft) requestVote(peer int, args RequestVoteArgs, voters map[int]bool) {
	var reply RequestVoteReply
	if !rf.call(peer, "RequestVote", &args, &reply) {
		return
	}
	rf.lock()
	defer rf.unlock()
	rf.updateTerm(reply.Term)
	if reply.VoteGranted {
		voters[peer] = true
	}
	if rf.is(RoleCandidate, args.Term) && rf.isQuorum(len(voters)) {
		rf.becomeLeader()
	}
}

func (rf *Raft) becomeLeader() {
	rf.setRole(RoleLeader)
	for peer := range rf.progress {
		rf.progress[peer] = Progress{next: rf.log.lastIndex() + 1}
	}
	rf.log.add(Entry{Term: rf.currentTerm})
	rf.save()
	rf.eachOther(rf.replicate)
}

func (rf *Raft) isBehind(index, term int) bool {
	return term < rf.log.lastTerm() || term == rf.log.lastTerm() && index < rf.log.lastIndex()
}

func (rf *Raft) RequestVote(args *RequestVoteArgs, reply *RequestVoteReply) {
	rf.lock()
	defer rf.unlock()
	rf.updateTerm(args.Term)
	reply.Term = rf.currentTerm
	if args.Term < rf.currentTerm || rf.isBehind(args.LastLogIndex, args.LastLogTerm) {
		return
	}
	if rf.votedFor == nobody || rf.votedFor == args.CandidateId {
		rf.setVote(args.CandidateId)
		rf.resetElectionTimer()
		reply.VoteGranted = true
	}
}

func (rf *Raft) replicate(peer int) {
	prev := rf.progress[peer].next - 1
	if offset := rf.log.Offset; prev < offset {
		go rf.sendSnapshot(peer, InstallSnapshotArgs{rf.currentTerm, offset, rf.log.get(offset).Term, rf.snapshot})
	} else {
		go rf.sendEntries(peer, AppendEntriesArgs{rf.currentTerm, prev, rf.log.get(prev).Term, rf.commitIndex, rf.log.tail(prev + 1)})
	}
}

func (rf *Raft) sendEntries(peer int, args AppendEntriesArgs) {
	var reply AppendEntriesReply
	if !rf.call(peer, "AppendEntries", &args, &reply) {
		return
	}
	rf.lock()
	defer rf.unlock()
	rf.updateTerm(reply.Term)
	if !rf.is(RoleLeader, args.Term) {
		return
	}
	if reply.Success {
		rf.acknowledge(peer, args.PrevLogIndex+len(args.Entries))
	} else if args.PrevLogIndex > rf.progress[peer].match {
		rf.setNext(peer, reply.NextTry)
	}
}

func (rf *Raft) sendSnapshot(peer int, args InstallSnapshotArgs) {
	var reply InstallSnapshotReply
	if !rf.call(peer, "InstallSnapshot", &args, &reply) {
		return
	}
	rf.lock()
	defer rf.unlock()
	rf.updateTerm(reply.Term)
	if rf.is(RoleLeader, args.Term) {
		rf.acknowledge(peer, args.LastIncludedIndex)
	}
}

func (rf *Raft) acknowledge(peer, index int) {
	rf.progress[peer].match = max(rf.progress[peer].match, index)
	rf.setNext(peer, rf.progress[peer].match+1)
	count := 1
	for _, other := range rf.progress {
		if other.match >= index {
			count++
		}
	}
	if rf.isQuorum(count) && rf.log.matches(index, rf.currentTerm) {
		rf.commitTo(index)
	}
}

func (rf *Raft) AppendEntries(args *AppendEntriesArgs, reply *AppendEntriesReply) {
	rf.lock()
	defer rf.unlock()
	rf.updateTerm(args.Term)
	reply.Term = rf.currentTerm
	if args.Term < rf.currentTerm {
		return
	}
	rf.setRole(RoleFollower)
	rf.resetElectionTimer()
	if !rf.log.matches(args.PrevLogIndex, args.PrevLogTerm) {
		rf.reject(reply)
		return
	}
	for i, entry := range args.Entries {
		if index := args.PrevLogIndex + 1 + i; !rf.log.matches(index, entry.Term) {
			rf.log.truncate(index)
			rf.log.add(args.Entries[i:]...)
			rf.save()
			break
		}
	}
	rf.commitTo(min(args.LeaderCommit, args.PrevLogIndex+len(args.Entries)))
	reply.Success = true
}

func (rf *Raft) reject(reply *AppendEntriesReply) {
	reply.NextTry = rf.commitIndex + 1
}

func (rf *Raft) Snapshot(index int, snapshot []byte) {
	rf.lock()
	defer rf.unlock()
	if index > rf.log.Offset {
		rf.log.reset(index, rf.log.tail(index))
		rf.snapshot = snapshot
		rf.save()
	}
}

func (rf *Raft) InstallSnapshot(args *InstallSnapshotArgs, reply *InstallSnapshotReply) {
	rf.lock()
	defer rf.unlock()
	rf.updateTerm(args.Term)
	reply.Term = rf.currentTerm
	if args.Term < rf.currentTerm {
		return
	}
	rf.setRole(RoleFollower)
	rf.resetElectionTimer()
	if !rf.log.matches(args.LastIncludedIndex, args.LastIncludedTerm) {
		rf.log.reset(args.LastIncludedIndex, []Entry{{Term: args.LastIncludedTerm}})
		rf.snapshot = args.Data
		rf.save()
	}
	rf.commitTo(args.LastIncludedIndex)
}

func (rf *Raft) applier(applyCh chan ApplyMsg) {
	for msg := rf.nextMessage(); msg != nil; msg = rf.nextMessage() {
		applyCh <- *msg
	}
}

// nextMessage waits for something to deliver. It returns nil after Kill.
func (rf *Raft) nextMessage() *ApplyMsg {
	rf.lock()
	defer rf.unlock()
	for !rf.dead && rf.lastApplied >= rf.commitIndex {
		rf.changed.Wait()
	}
	if rf.dead {
		return nil
	}
	if offset := rf.log.Offset; rf.lastApplied < offset {
		rf.appliedTo(offset)
		return &ApplyMsg{SnapshotValid: true, Snapshot: rf.snapshot, SnapshotTerm: rf.log.get(offset).Term, SnapshotIndex: offset}
	}
	rf.appliedTo(rf.lastApplied + 1)
	return &ApplyMsg{CommandValid: true, Command: rf.log.get(rf.lastApplied).Command, CommandIndex: rf.lastApplied}
}
