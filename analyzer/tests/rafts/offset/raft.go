// Package raft has no dummy entry: the snapshot's index and term are fields. Its role is one flag, its applier polls,
// handlers persist with `defer`, and a leader backs up by one entry for each rejection.
package raft

import (
	"bytes"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golab/labgob"
	"golab/labrpc"
	tester "golab/tester1"
)

type Entry struct {
	Cmd  interface{}
	Term int
}

type Raft struct {
	mu        sync.Mutex
	peers     []*labrpc.ClientEnd
	persister *tester.Persister
	me        int
	dead      atomic.Bool

	isLeader      bool
	heard         bool // from a leader or a candidate, since the last timeout
	term          int
	voteFor       int
	entries       []Entry // entries[0] has index snapshotIndex + 1
	snapshotIndex int
	snapshotTerm  int
	snapshotData  []byte
	commitIndex   int
	lastApplied   int
	nextIndex     map[int]int
	matchIndex    map[int]int
}

type VoteArgs struct{ Term, Candidate, LastIndex, LastTerm int }

type VoteReply struct {
	Term    int
	Granted bool
}

type AppendArgs struct {
	Term, PrevIndex, PrevTerm, Commit int
	Entries                           []Entry
}

type AppendReply struct {
	Term int
	Ok   bool
}

type SnapshotArgs struct {
	Term, SnapshotIndex, SnapshotTerm int
	Data                              []byte
}

type SnapshotReply struct{ Term int }

// Make leaves lastApplied at 0, so the applier delivers the restored snapshot first.
func Make(peers []*labrpc.ClientEnd, me int, persister *tester.Persister, applyCh chan ApplyMsg) *Raft {
	rf := &Raft{peers: peers, persister: persister, me: me, voteFor: -1}
	rf.restore()
	go rf.electionLoop()
	go rf.applyLoop(applyCh)
	return rf
}

func (rf *Raft) GetState() (int, bool) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	return rf.term, rf.isLeader
}

func (rf *Raft) Start(command interface{}) (int, int, bool) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if rf.isLeader {
		rf.entries = append(rf.entries, Entry{command, rf.term})
		rf.persist()
	}
	return rf.end(), rf.term, rf.isLeader
}

func (rf *Raft) Kill() { rf.dead.Store(true) }

func (rf *Raft) end() int { return rf.snapshotIndex + len(rf.entries) }

// termOf returns -1 for an index outside the log.
func (rf *Raft) termOf(index int) int {
	if index == rf.snapshotIndex {
		return rf.snapshotTerm
	}
	if index < rf.snapshotIndex || index > rf.end() {
		return -1
	}
	return rf.entries[index-rf.snapshotIndex-1].Term
}

// after copies the entries that follow index.
func (rf *Raft) after(index int) []Entry {
	if index >= rf.end() {
		return nil
	}
	return slices.Clone(rf.entries[index-rf.snapshotIndex:])
}

type durable struct {
	Term, Vote, SnapshotIndex, SnapshotTerm int
	Entries                                 []Entry
}

func (rf *Raft) persist() {
	var buffer bytes.Buffer
	must(labgob.NewEncoder(&buffer).Encode(durable{rf.term, rf.voteFor, rf.snapshotIndex, rf.snapshotTerm, rf.entries}))
	rf.persister.Save(buffer.Bytes(), rf.snapshotData)
}

func (rf *Raft) restore() {
	data := rf.persister.ReadRaftState()
	if len(data) == 0 {
		return
	}
	var saved durable
	must(labgob.NewDecoder(bytes.NewReader(data)).Decode(&saved))
	rf.term = saved.Term
	rf.voteFor = saved.Vote
	rf.entries = saved.Entries
	rf.snapshotIndex = saved.SnapshotIndex
	rf.snapshotTerm = saved.SnapshotTerm
	rf.snapshotData = rf.persister.ReadSnapshot()
	rf.commitIndex = rf.snapshotIndex
}

func (rf *Raft) adopt(term int) {
	if term > rf.term {
		rf.term = term
		rf.isLeader = false
		rf.voteFor = -1
		rf.persist()
	}
}

func (rf *Raft) electionLoop() {
	for time.Sleep(electionTimeout()); !rf.dead.Load(); time.Sleep(electionTimeout()) {
		rf.mu.Lock()
		if !rf.isLeader && !rf.heard {
			rf.term++
			rf.voteFor = rf.me
			rf.persist()
			go rf.campaign(VoteArgs{rf.term, rf.me, rf.end(), rf.termOf(rf.end())})
		}
		rf.heard = false
		rf.mu.Unlock()
	}
}

func (rf *Raft) campaign(args VoteArgs) {
	replies := make(chan VoteReply, len(rf.peers))
	for peer, end := range rf.peers {
		if peer != rf.me {
			go func() {
				var reply VoteReply
				end.Call("Raft.RequestVote", &args, &reply)
				replies <- reply
			}()
		}
	}
	votes := 1
	for range len(rf.peers) - 1 {
		reply := <-replies
		if reply.Granted {
			votes++
		}
		rf.mu.Lock()
		rf.adopt(reply.Term)
		if 2*votes > len(rf.peers) && rf.term == args.Term && !rf.isLeader {
			rf.isLeader = true
			rf.nextIndex, rf.matchIndex = map[int]int{}, map[int]int{}
			for peer := range rf.peers {
				rf.nextIndex[peer] = rf.end() + 1
			}
			go rf.lead(rf.term)
		}
		rf.mu.Unlock()
	}
}

func (rf *Raft) RequestVote(args *VoteArgs, reply *VoteReply) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	defer rf.persist()
	rf.adopt(args.Term)
	reply.Term = rf.term
	if args.Term < rf.term || rf.voteFor != -1 && rf.voteFor != args.Candidate {
		return
	}
	if own := rf.termOf(rf.end()); args.LastTerm < own || args.LastTerm == own && args.LastIndex < rf.end() {
		return
	}
	rf.voteFor = args.Candidate
	rf.heard = true
	reply.Granted = true
}

func (rf *Raft) lead(term int) {
	for ; !rf.dead.Load(); time.Sleep(heartbeatInterval) {
		if now, _ := rf.GetState(); now != term {
			return
		}
		for peer := range rf.peers {
			if peer != rf.me {
				go rf.update(peer, term)
			}
		}
	}
}

func (rf *Raft) update(peer, term int) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if rf.term != term {
		return
	}
	if rf.nextIndex[peer] <= rf.snapshotIndex {
		rf.sendSnapshot(peer)
	} else {
		rf.sendEntries(peer)
	}
}

// sendEntries releases the lock during the call.
func (rf *Raft) sendEntries(peer int) {
	prev := rf.nextIndex[peer] - 1
	args := AppendArgs{rf.term, prev, rf.termOf(prev), rf.commitIndex, rf.after(prev)}
	var reply AppendReply
	rf.mu.Unlock()
	ok := rf.peers[peer].Call("Raft.AppendEntries", &args, &reply)
	rf.mu.Lock()
	rf.adopt(reply.Term)
	if !ok || rf.term != args.Term {
		return
	}
	if reply.Ok {
		rf.matchIndex[peer] = max(rf.matchIndex[peer], prev+len(args.Entries))
		rf.nextIndex[peer] = rf.matchIndex[peer] + 1
		rf.commitMedian()
	} else if rf.nextIndex[peer] == prev+1 {
		rf.nextIndex[peer]--
	}
}

// sendSnapshot releases the lock during the call.
func (rf *Raft) sendSnapshot(peer int) {
	args := SnapshotArgs{rf.term, rf.snapshotIndex, rf.snapshotTerm, rf.snapshotData}
	var reply SnapshotReply
	rf.mu.Unlock()
	ok := rf.peers[peer].Call("Raft.InstallSnapshot", &args, &reply)
	rf.mu.Lock()
	rf.adopt(reply.Term)
	if ok && rf.term == args.Term {
		rf.nextIndex[peer] = max(rf.nextIndex[peer], args.SnapshotIndex+1)
	}
}

func (rf *Raft) commitMedian() {
	matches := make([]int, len(rf.peers))
	for peer := range matches {
		matches[peer] = rf.matchIndex[peer]
	}
	matches[rf.me] = rf.end()
	slices.Sort(matches)
	if median := matches[(len(matches)-1)/2]; median > rf.commitIndex && rf.termOf(median) == rf.term {
		rf.commitIndex = median
	}
}

func (rf *Raft) AppendEntries(args *AppendArgs, reply *AppendReply) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	defer rf.persist()
	rf.adopt(args.Term)
	reply.Term = rf.term
	if args.Term < rf.term {
		return
	}
	rf.heard = true
	if args.PrevIndex > rf.end() {
		return
	}
	if args.PrevIndex >= rf.snapshotIndex && rf.termOf(args.PrevIndex) != args.PrevTerm {
		return
	}
	index := args.PrevIndex
	for _, entry := range args.Entries {
		index++
		if index > rf.snapshotIndex && rf.termOf(index) != entry.Term {
			rf.entries = append(rf.entries[:index-rf.snapshotIndex-1], entry)
		}
	}
	rf.commitIndex = max(rf.commitIndex, min(args.Commit, index))
	reply.Ok = true
}

func (rf *Raft) Snapshot(index int, snapshot []byte) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if index > rf.snapshotIndex {
		rf.snapshotTerm = rf.termOf(index)
		rf.entries = rf.after(index)
		rf.snapshotIndex = index
		rf.snapshotData = snapshot
		rf.persist()
	}
}

func (rf *Raft) InstallSnapshot(args *SnapshotArgs, reply *SnapshotReply) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	defer rf.persist()
	rf.adopt(args.Term)
	reply.Term = rf.term
	if args.Term < rf.term {
		return
	}
	rf.heard = true
	if args.SnapshotIndex <= rf.commitIndex {
		return
	}
	if rf.termOf(args.SnapshotIndex) == args.SnapshotTerm {
		rf.entries = rf.after(args.SnapshotIndex)
	} else {
		rf.entries = nil
	}
	rf.snapshotIndex, rf.snapshotTerm, rf.snapshotData = args.SnapshotIndex, args.SnapshotTerm, args.Data
	rf.commitIndex = args.SnapshotIndex
}

func (rf *Raft) applyLoop(applyCh chan ApplyMsg) {
	for ; !rf.dead.Load(); time.Sleep(heartbeatInterval / 2) {
		for _, msg := range rf.takeCommitted() {
			applyCh <- msg
		}
	}
}

func (rf *Raft) takeCommitted() (batch []ApplyMsg) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if rf.lastApplied < rf.snapshotIndex {
		rf.lastApplied = rf.snapshotIndex
		batch = []ApplyMsg{{SnapshotValid: true, Snapshot: rf.snapshotData, SnapshotTerm: rf.snapshotTerm, SnapshotIndex: rf.snapshotIndex}}
	}
	for rf.lastApplied < rf.commitIndex {
		entry := rf.entries[rf.lastApplied-rf.snapshotIndex]
		rf.lastApplied++
		batch = append(batch, ApplyMsg{CommandValid: true, Command: entry.Cmd, CommandIndex: rf.lastApplied})
	}
	return batch
}
