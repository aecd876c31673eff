// Package raft has one replicator for each follower, which Start wakes. Entries store their index, and the first one
// stands for the snapshot. It uses timers and a read-write lock, and applies entries in batches.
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

type NodeState uint8

const (
	StateFollower NodeState = iota
	StateCandidate
	StateLeader
)

type Entry struct {
	Index, Term int
	Command     interface{}
}

type Raft struct {
	mu        sync.RWMutex
	peers     []*labrpc.ClientEnd
	persister *tester.Persister
	me        int

	applyCh        chan ApplyMsg
	done           chan struct{}
	wakeApplier    chan struct{}
	wakeReplicator []chan struct{}
	electionTimer  *time.Timer

	state       NodeState
	currentTerm int
	votedFor    int
	logs        []Entry
	commitIndex int
	lastApplied int
	nextIndex   []int
	matchIndex  []int
	installed   *ApplyMsg // a snapshot that the applier has yet to deliver
}

type RequestVoteRequest struct{ Term, CandidateId, LastLogIndex, LastLogTerm int }

type RequestVoteResponse struct {
	Term        int
	VoteGranted bool
}

type AppendEntriesRequest struct {
	Term, PrevLogIndex, PrevLogTerm, LeaderCommit int
	Entries                                       []Entry
}

type AppendEntriesResponse struct {
	Term, ConflictIndex int
	Success             bool
}

type InstallSnapshotRequest struct {
	Term, LastIncludedIndex, LastIncludedTerm int
	Data                                      []byte
}

type InstallSnapshotResponse struct{ Term int }

func Make(peers []*labrpc.ClientEnd, me int, persister *tester.Persister, applyCh chan ApplyMsg) *Raft {
	rf := &Raft{
		peers: peers, persister: persister, me: me, applyCh: applyCh,
		done: make(chan struct{}), wakeApplier: make(chan struct{}, 1), electionTimer: time.NewTimer(electionTimeout()),
		votedFor: -1, logs: make([]Entry, 1), nextIndex: make([]int, len(peers)), matchIndex: make([]int, len(peers)),
	}
	rf.readPersist(persister.ReadRaftState())
	rf.commitIndex = rf.first().Index
	rf.lastApplied = rf.first().Index
	for _, peer := range rf.others() {
		signal := make(chan struct{}, 1)
		rf.wakeReplicator = append(rf.wakeReplicator, signal)
		go rf.replicator(peer, signal)
	}
	go rf.ticker()
	go rf.applier()
	return rf
}

func (rf *Raft) GetState() (int, bool) {
	rf.mu.RLock()
	defer rf.mu.RUnlock()
	return rf.currentTerm, rf.state == StateLeader
}

func (rf *Raft) Start(command interface{}) (int, int, bool) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if rf.state != StateLeader {
		return -1, -1, false
	}
	entry := Entry{rf.last().Index + 1, rf.currentTerm, command}
	rf.logs = append(rf.logs, entry)
	rf.persist()
	wake(rf.wakeReplicator...)
	return entry.Index, entry.Term, true
}

func (rf *Raft) Kill() { close(rf.done) }

func wake(signals ...chan struct{}) {
	for _, signal := range signals {
		select {
		case signal <- struct{}{}:
		default:
		}
	}
}

// wait returns false after Kill.
func (rf *Raft) wait(signal chan struct{}) bool {
	select {
	case <-signal:
		return true
	case <-rf.done:
		return false
	}
}

func (rf *Raft) others() (peers []int) {
	for peer := range rf.peers {
		if peer != rf.me {
			peers = append(peers, peer)
		}
	}
	return peers
}

func (rf *Raft) first() Entry { return rf.logs[0] }

func (rf *Raft) last() Entry { return rf.logs[len(rf.logs)-1] }

func (rf *Raft) from(index int) []Entry { return rf.logs[index-rf.first().Index:] }

func (rf *Raft) matchLog(index, term int) bool {
	return index <= rf.last().Index && rf.from(index)[0].Term == term
}

func (rf *Raft) encodeState() []byte {
	var buffer bytes.Buffer
	encoder := labgob.NewEncoder(&buffer)
	must(encoder.Encode(rf.currentTerm))
	must(encoder.Encode(rf.votedFor))
	must(encoder.Encode(rf.logs))
	return buffer.Bytes()
}

func (rf *Raft) persist() { rf.persister.Save(rf.encodeState(), rf.persister.ReadSnapshot()) }

func (rf *Raft) readPersist(data []byte) {
	if len(data) > 0 {
		decoder := labgob.NewDecoder(bytes.NewReader(data))
		must(decoder.Decode(&rf.currentTerm))
		must(decoder.Decode(&rf.votedFor))
		must(decoder.Decode(&rf.logs))
	}
}

func (rf *Raft) maybeStepDown(term int) {
	if term > rf.currentTerm {
		rf.state, rf.currentTerm, rf.votedFor = StateFollower, term, -1
		rf.persist()
	}
}

func (rf *Raft) ticker() {
	heartbeats := time.NewTicker(heartbeatInterval)
	defer heartbeats.Stop()
	for {
		select {
		case <-rf.electionTimer.C:
			rf.startElection()
		case <-heartbeats.C:
			// A replicator may be waiting for a slow reply, so heartbeats do not use it.
			if _, leads := rf.GetState(); leads {
				for _, peer := range rf.others() {
					go rf.replicateOnce(peer)
				}
			}
		case <-rf.done:
			return
		}
	}
}

func (rf *Raft) startElection() {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.electionTimer.Reset(electionTimeout())
	if rf.state == StateLeader {
		return
	}
	rf.state, rf.currentTerm, rf.votedFor = StateCandidate, rf.currentTerm+1, rf.me
	rf.persist()
	granted := 1
	for _, peer := range rf.others() {
		go rf.solicit(peer, &RequestVoteRequest{rf.currentTerm, rf.me, rf.last().Index, rf.last().Term}, &granted)
	}
}

func (rf *Raft) solicit(peer int, request *RequestVoteRequest, granted *int) {
	response := new(RequestVoteResponse)
	if !rf.peers[peer].Call("Raft.RequestVote", request, response) {
		return
	}
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.maybeStepDown(response.Term)
	if response.VoteGranted {
		*granted++
	}
	if rf.state == StateCandidate && rf.currentTerm == request.Term && *granted > len(rf.peers)/2 {
		rf.state = StateLeader
		for i := range rf.peers {
			rf.matchIndex[i], rf.nextIndex[i] = 0, rf.last().Index+1
		}
		wake(rf.wakeReplicator...)
	}
}

func (rf *Raft) isUpToDate(index, term int) bool {
	return term > rf.last().Term || term == rf.last().Term && index >= rf.last().Index
}

func (rf *Raft) RequestVote(request *RequestVoteRequest, response *RequestVoteResponse) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.maybeStepDown(request.Term)
	response.Term = rf.currentTerm
	isFree := rf.votedFor == -1 || rf.votedFor == request.CandidateId
	if request.Term == rf.currentTerm && isFree && rf.isUpToDate(request.LastLogIndex, request.LastLogTerm) {
		rf.votedFor = request.CandidateId
		rf.persist()
		rf.electionTimer.Reset(electionTimeout())
		response.VoteGranted = true
	}
}

func (rf *Raft) replicator(peer int, signal chan struct{}) {
	for rf.wait(signal) {
		rf.replicateOnce(peer)
	}
}

func (rf *Raft) replicateOnce(peer int) {
	rf.mu.RLock()
	if rf.state != StateLeader {
		rf.mu.RUnlock()
		return
	}
	prev := rf.nextIndex[peer] - 1
	if prev < rf.first().Index {
		request := &InstallSnapshotRequest{rf.currentTerm, rf.first().Index, rf.first().Term, rf.persister.ReadSnapshot()}
		rf.mu.RUnlock()
		if response := new(InstallSnapshotResponse); rf.peers[peer].Call("Raft.InstallSnapshot", request, response) {
			rf.handleSnapshotResponse(peer, request, response)
		}
		return
	}
	request := &AppendEntriesRequest{rf.currentTerm, prev, rf.from(prev)[0].Term, rf.commitIndex, slices.Clone(rf.from(prev + 1))}
	rf.mu.RUnlock()
	if response := new(AppendEntriesResponse); rf.peers[peer].Call("Raft.AppendEntries", request, response) {
		rf.handleAppendResponse(peer, request, response)
	}
}

func (rf *Raft) handleSnapshotResponse(peer int, request *InstallSnapshotRequest, response *InstallSnapshotResponse) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.maybeStepDown(response.Term)
	if rf.currentTerm == request.Term && request.LastIncludedIndex > rf.matchIndex[peer] {
		rf.matchIndex[peer] = request.LastIncludedIndex
		rf.nextIndex[peer] = request.LastIncludedIndex + 1
	}
}

func (rf *Raft) handleAppendResponse(peer int, request *AppendEntriesRequest, response *AppendEntriesResponse) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.maybeStepDown(response.Term)
	if rf.currentTerm != request.Term {
		return
	}
	if !response.Success {
		rf.nextIndex[peer] = max(response.ConflictIndex, rf.matchIndex[peer]+1)
		return
	}
	rf.matchIndex[peer] = max(rf.matchIndex[peer], request.PrevLogIndex+len(request.Entries))
	rf.nextIndex[peer] = rf.matchIndex[peer] + 1
	sorted := slices.Clone(rf.matchIndex)
	sorted[rf.me] = rf.last().Index
	slices.Sort(sorted)
	if index := sorted[(len(sorted)-1)/2]; index > rf.commitIndex && rf.matchLog(index, rf.currentTerm) {
		rf.commitIndex = index
		wake(rf.wakeApplier)
	}
}

// follow returns false for the request of a deposed leader.
func (rf *Raft) follow(term int) bool {
	rf.maybeStepDown(term)
	if term < rf.currentTerm {
		return false
	}
	rf.state = StateFollower
	rf.electionTimer.Reset(electionTimeout())
	return true
}

func (rf *Raft) AppendEntries(request *AppendEntriesRequest, response *AppendEntriesResponse) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	response.Term = max(rf.currentTerm, request.Term)
	if !rf.follow(request.Term) {
		return
	}
	if request.PrevLogIndex < rf.first().Index {
		response.ConflictIndex = rf.first().Index + 1
		return
	}
	if !rf.matchLog(request.PrevLogIndex, request.PrevLogTerm) {
		response.ConflictIndex = rf.commitIndex + 1
		return
	}
	for i, entry := range request.Entries {
		if !rf.matchLog(entry.Index, entry.Term) {
			rf.logs = append(rf.logs[:entry.Index-rf.first().Index], request.Entries[i:]...)
			rf.persist()
			break
		}
	}
	if index := min(request.LeaderCommit, request.PrevLogIndex+len(request.Entries)); index > rf.commitIndex {
		rf.commitIndex = index
		wake(rf.wakeApplier)
	}
	response.Success = true
}

func (rf *Raft) Snapshot(index int, snapshot []byte) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if index > rf.first().Index {
		rf.logs = slices.Clone(rf.from(index))
		rf.persister.Save(rf.encodeState(), snapshot)
	}
}

func (rf *Raft) InstallSnapshot(request *InstallSnapshotRequest, response *InstallSnapshotResponse) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	response.Term = max(rf.currentTerm, request.Term)
	index, term := request.LastIncludedIndex, request.LastIncludedTerm
	if !rf.follow(request.Term) || index <= rf.commitIndex {
		return
	}
	if rf.matchLog(index, term) {
		rf.logs = slices.Clone(rf.from(index))
	} else {
		rf.logs = []Entry{{Index: index, Term: term}}
	}
	rf.commitIndex, rf.lastApplied = index, index
	rf.persister.Save(rf.encodeState(), request.Data)
	rf.installed = &ApplyMsg{SnapshotValid: true, Snapshot: request.Data, SnapshotTerm: term, SnapshotIndex: index}
	wake(rf.wakeApplier)
}

func (rf *Raft) applier() {
	for rf.wait(rf.wakeApplier) {
		rf.mu.Lock()
		var batch []ApplyMsg
		if rf.installed != nil {
			batch, rf.installed = append(batch, *rf.installed), nil
		}
		for _, entry := range rf.logs {
			if rf.lastApplied < entry.Index && entry.Index <= rf.commitIndex {
				batch = append(batch, ApplyMsg{CommandValid: true, Command: entry.Command, CommandIndex: entry.Index})
			}
		}
		rf.lastApplied = max(rf.lastApplied, rf.commitIndex)
		rf.mu.Unlock()
		for _, msg := range batch {
			rf.applyCh <- msg
		}
	}
}
