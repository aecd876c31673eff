// Package raft has no lock. One goroutine owns all state, and handlers and replies reach it through a channel. Messages
// for the service wait in a queue, so that the loop never blocks.
package raft

import (
	"bytes"
	"slices"
	"time"

	"golab/labgob"
	"golab/labrpc"
	tester "golab/tester1"
)

const (
	follower  = "follower"
	candidate = "candidate"
	leader    = "leader"
)

type Entry struct {
	Term    int
	Command interface{}
}

type Raft struct {
	peers     []*labrpc.ClientEnd
	persister *tester.Persister
	me        int
	events    chan func()
	outbox    chan ApplyMsg
	stop      chan struct{}

	role        string
	wakeAt      time.Time // of the next heartbeat or election
	currentTerm int
	votedFor    int
	votes       int
	log         []Entry // log[0] has index base
	base        int
	snapshot    []byte
	commitIndex int
	lastApplied int
	nextIndex   []int
	matchIndex  []int
}

type RequestVoteArgs struct{ Term, CandidateId, LastLogIndex, LastLogTerm int }

type AppendEntriesArgs struct {
	Term, PrevLogIndex, PrevLogTerm, LeaderCommit int
	Entries                                       []Entry
}

type InstallSnapshotArgs struct {
	Term, LastIncludedIndex, LastIncludedTerm int
	Data                                      []byte
}

type VoteReply struct {
	Term        int
	VoteGranted bool
}

// Reply is the result of AppendEntries and of InstallSnapshot.
type Reply struct {
	Term, RetryFrom int
	Success         bool
}

func Make(peers []*labrpc.ClientEnd, me int, persister *tester.Persister, applyCh chan ApplyMsg) *Raft {
	rf := &Raft{
		peers: peers, persister: persister, me: me,
		events: make(chan func()), outbox: make(chan ApplyMsg), stop: make(chan struct{}),
		role: follower, votedFor: -1, log: []Entry{{}}, snapshot: persister.ReadSnapshot(),
		nextIndex: make([]int, len(peers)), matchIndex: make([]int, len(peers)),
	}
	if data := persister.ReadRaftState(); len(data) > 0 {
		decoder := labgob.NewDecoder(bytes.NewReader(data))
		must(decoder.Decode(&rf.currentTerm))
		must(decoder.Decode(&rf.votedFor))
		must(decoder.Decode(&rf.base))
		must(decoder.Decode(&rf.log))
	}
	rf.commitIndex, rf.lastApplied = rf.base, rf.base
	ready := make(chan ApplyMsg)
	go rf.run()
	go rf.buffer(ready)
	go func() {
		for msg := range ready {
			applyCh <- msg
		}
	}()
	return rf
}

func (rf *Raft) run() {
	defer close(rf.outbox)
	rf.postponeElection()
	for {
		select {
		case event := <-rf.events:
			event()
		case <-time.After(time.Until(rf.wakeAt)):
			if rf.role == leader {
				rf.broadcast()
			} else {
				rf.campaign()
			}
		case <-rf.stop:
			return
		}
	}
}

// buffer is an unbounded queue from the outbox to ready.
func (rf *Raft) buffer(ready chan ApplyMsg) {
	defer close(ready)
	var queue []ApplyMsg
	for {
		var out chan ApplyMsg
		var head ApplyMsg
		if len(queue) > 0 {
			out, head = ready, queue[0]
		}
		select {
		case out <- head:
			queue = queue[1:]
		case msg, isOpen := <-rf.outbox:
			if !isOpen {
				return
			}
			queue = append(queue, msg)
		}
	}
}

// do runs an event in the loop and waits for it. After Kill, it does nothing.
func (rf *Raft) do(event func()) {
	done := make(chan struct{})
	select {
	case rf.events <- func() { event(); close(done) }:
		<-done
	case <-rf.stop:
	}
}

func (rf *Raft) Kill() { close(rf.stop) }

func (rf *Raft) GetState() (term int, isLeader bool) {
	rf.do(func() { term, isLeader = rf.currentTerm, rf.role == leader })
	return term, isLeader
}

func (rf *Raft) Start(command interface{}) (index, term int, isLeader bool) {
	rf.do(func() {
		if rf.role == leader {
			rf.log = append(rf.log, Entry{rf.currentTerm, command})
			rf.persist()
			index, term, isLeader = rf.lastIndex(), rf.currentTerm, true
		}
	})
	return index, term, isLeader
}

func (rf *Raft) Snapshot(index int, snapshot []byte) {
	rf.do(func() {
		if index > rf.base {
			rf.log, rf.base, rf.snapshot = slices.Clone(rf.log[index-rf.base:]), index, snapshot
			rf.persist()
		}
	})
}

func (rf *Raft) RequestVote(args *RequestVoteArgs, reply *VoteReply) {
	rf.do(func() { rf.onRequestVote(args, reply) })
}

func (rf *Raft) AppendEntries(args *AppendEntriesArgs, reply *Reply) {
	rf.do(func() { rf.onAppendEntries(args, reply) })
}

func (rf *Raft) InstallSnapshot(args *InstallSnapshotArgs, reply *Reply) {
	rf.do(func() { rf.onInstallSnapshot(args, reply) })
}

func (rf *Raft) lastIndex() int { return rf.base + len(rf.log) - 1 }

func (rf *Raft) at(index int) Entry { return rf.log[index-rf.base] }

// has reports whether the log or the snapshot contains an entry of the leader.
func (rf *Raft) has(index, term int) bool {
	return index < rf.base || index <= rf.lastIndex() && rf.at(index).Term == term
}

func (rf *Raft) postponeElection() { rf.wakeAt = time.Now().Add(electionTimeout()) }

func (rf *Raft) persist() {
	var buffer bytes.Buffer
	encoder := labgob.NewEncoder(&buffer)
	for _, value := range []interface{}{rf.currentTerm, rf.votedFor, rf.base, rf.log} {
		must(encoder.Encode(value))
	}
	rf.persister.Save(buffer.Bytes(), rf.snapshot)
}

// observe adopts a higher term, and returns the current one.
func (rf *Raft) observe(term int) int {
	if term > rf.currentTerm {
		if rf.role == leader {
			rf.postponeElection()
		}
		rf.role, rf.currentTerm, rf.votedFor = follower, term, -1
		rf.persist()
	}
	return rf.currentTerm
}

func (rf *Raft) campaign() {
	rf.role, rf.currentTerm, rf.votedFor = candidate, rf.currentTerm+1, rf.me
	rf.votes = 1
	rf.persist()
	rf.postponeElection()
	args := RequestVoteArgs{rf.currentTerm, rf.me, rf.lastIndex(), rf.at(rf.lastIndex()).Term}
	for peer := range rf.peers {
		if peer != rf.me {
			go func() {
				var reply VoteReply
				if rf.peers[peer].Call("Raft.RequestVote", &args, &reply) {
					rf.do(func() { rf.onVote(args.Term, reply) })
				}
			}()
		}
	}
}

func (rf *Raft) onVote(term int, reply VoteReply) {
	rf.observe(reply.Term)
	if rf.currentTerm != term || rf.role != candidate || !reply.VoteGranted {
		return
	}
	rf.votes++
	if rf.votes > len(rf.peers)/2 {
		for peer := range rf.peers {
			rf.nextIndex[peer], rf.matchIndex[peer] = rf.lastIndex()+1, 0
		}
		rf.role = leader
		rf.broadcast()
	}
}

func (rf *Raft) onRequestVote(args *RequestVoteArgs, reply *VoteReply) {
	reply.Term = rf.observe(args.Term)
	own := []int{rf.at(rf.lastIndex()).Term, rf.lastIndex()}
	if args.Term < rf.currentTerm || slices.Compare([]int{args.LastLogTerm, args.LastLogIndex}, own) < 0 {
		return
	}
	if rf.votedFor == -1 || rf.votedFor == args.CandidateId {
		rf.votedFor = args.CandidateId
		rf.persist()
		rf.postponeElection()
		reply.VoteGranted = true
	}
}

func (rf *Raft) broadcast() {
	rf.wakeAt = time.Now().Add(heartbeatInterval)
	for peer, next := range rf.nextIndex {
		switch {
		case peer == rf.me:
		case next <= rf.base:
			args := InstallSnapshotArgs{rf.currentTerm, rf.base, rf.log[0].Term, rf.snapshot}
			go rf.send(peer, "Raft.InstallSnapshot", &args, args.Term, rf.base)
		default:
			args := AppendEntriesArgs{rf.currentTerm, next - 1, rf.at(next - 1).Term, rf.commitIndex, slices.Clone(rf.log[next-rf.base:])}
			go rf.send(peer, "Raft.AppendEntries", &args, args.Term, rf.lastIndex())
		}
	}
}

// send runs outside the loop. The request brings the follower up to index last.
func (rf *Raft) send(peer int, method string, args interface{}, term, last int) {
	var reply Reply
	if rf.peers[peer].Call(method, args, &reply) {
		rf.do(func() { rf.onReply(peer, term, last, reply) })
	}
}

func (rf *Raft) onReply(peer, term, last int, reply Reply) {
	if rf.observe(reply.Term) != term {
		return
	}
	if !reply.Success {
		rf.nextIndex[peer] = max(reply.RetryFrom, rf.matchIndex[peer]+1)
		return
	}
	rf.matchIndex[peer] = max(rf.matchIndex[peer], last)
	rf.nextIndex[peer] = rf.matchIndex[peer] + 1
	copies := 1
	for _, match := range rf.matchIndex {
		if match >= last {
			copies++
		}
	}
	if copies > len(rf.peers)/2 && rf.has(last, term) {
		rf.commit(last)
	}
}

func (rf *Raft) commit(index int) {
	rf.commitIndex = max(rf.commitIndex, index)
	for rf.lastApplied < rf.commitIndex {
		rf.lastApplied++
		rf.outbox <- ApplyMsg{CommandValid: true, Command: rf.at(rf.lastApplied).Command, CommandIndex: rf.lastApplied}
	}
}

func (rf *Raft) onAppendEntries(args *AppendEntriesArgs, reply *Reply) {
	reply.Term = rf.observe(args.Term)
	if args.Term < rf.currentTerm {
		return
	}
	rf.role = follower
	rf.postponeElection()
	if !rf.has(args.PrevLogIndex, args.PrevLogTerm) {
		reply.RetryFrom = rf.commitIndex + 1
		return
	}
	for i, entry := range args.Entries {
		if index := args.PrevLogIndex + 1 + i; !rf.has(index, entry.Term) {
			rf.log = append(rf.log[:index-rf.base], args.Entries[i:]...)
			rf.persist()
			break
		}
	}
	rf.commit(min(args.LeaderCommit, args.PrevLogIndex+len(args.Entries)))
	reply.Success = true
}

func (rf *Raft) onInstallSnapshot(args *InstallSnapshotArgs, reply *Reply) {
	reply.Term = rf.observe(args.Term)
	if args.Term < rf.currentTerm {
		return
	}
	rf.role = follower
	rf.postponeElection()
	reply.Success = true
	index, term := args.LastIncludedIndex, args.LastIncludedTerm
	if rf.has(index, term) {
		rf.commit(index)
		return
	}
	rf.log, rf.base, rf.snapshot = []Entry{{Term: term}}, index, args.Data
	rf.persist()
	rf.commitIndex, rf.lastApplied = index, index
	rf.outbox <- ApplyMsg{SnapshotValid: true, Snapshot: args.Data, SnapshotTerm: term, SnapshotIndex: index}
}
