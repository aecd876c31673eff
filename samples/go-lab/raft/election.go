// Leader election, with the lecture's bugs. A "finding:" comment marks the line
// that a detector must report; .ci/go checks it.

package raft

type RequestVoteArgs struct {
	Term, CandidateId, LastLogIndex, LastLogTerm int
}

type RequestVoteReply struct {
	Term        int
	VoteGranted bool
}

// RequestVote handles a candidate's request.
func (rf *Raft) RequestVote(args *RequestVoteArgs, reply *RequestVoteReply) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.observe(args.Term)
	reply.Term = rf.currentTerm
	lastTerm := rf.entry(rf.lastIndex()).Term
	upToDate := args.LastLogTerm > lastTerm || args.LastLogTerm == lastTerm && args.LastLogIndex >= rf.lastIndex()
	if args.Term == rf.currentTerm && upToDate && (rf.votedFor == noVote || rf.votedFor == args.CandidateId) {
		rf.votedFor = args.CandidateId
		rf.persist()
		reply.VoteGranted = true
	}
}

func (rf *Raft) ticker() {
	for {
		select {
		case <-rf.timeouts:
			rf.startElection()
		case <-rf.done:
			return
		}
	}
}

func (rf *Raft) startElection() {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.becomeCandidate()
	args := RequestVoteArgs{rf.currentTerm, rf.me, rf.lastIndex(), rf.entry(rf.lastIndex()).Term}
	votes := 1
	for peer := range rf.peers {
		if peer != rf.me {
			go rf.collectVote(peer, args, &votes)
		}
	}
}

func (rf *Raft) becomeCandidate() {
	if bug == "relock" {
		rf.mu.Lock() // finding: self-deadlock
		defer rf.mu.Unlock()
	}
	rf.currentTerm++
	rf.role = Candidate
	rf.votedFor = rf.me
	rf.persist()
	DPrintf("requesting %d votes", len(rf.peers)-1)
}

func (rf *Raft) sendRequestVote(peer int, args *RequestVoteArgs, reply *RequestVoteReply) bool {
	if bug == "lock-across-rpc" {
		rf.mu.Lock()
		defer rf.mu.Unlock()
	}
	return rf.peers[peer].Call("Raft.RequestVote", args, reply) // finding: lock-held-across-rpc
}

func (rf *Raft) collectVote(peer int, args RequestVoteArgs, votes *int) {
	defer rf.ballots.Done()
	var reply RequestVoteReply
	if !rf.sendRequestVote(peer, &args, &reply) {
		return
	}
	rf.mu.Lock()
	rf.observe(reply.Term)
	if reply.VoteGranted {
		*votes++ // finding: data-race
	}
	count := *votes
	rf.mu.Unlock()
	if bug == "race" {
		count = *votes // finding: data-race
	}
	if count > len(rf.peers)/2 {
		rf.becomeLeader(args.Term)
	}
}

func (rf *Raft) becomeLeader(term int) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	eligible := rf.role == Candidate && rf.currentTerm == term
	if bug == "stale-votes" {
		eligible = rf.role != Leader
	}
	if !eligible {
		return
	}
	rf.role = Leader // finding: stale-reply-acted-on
	rf.nextIndex = make([]int, len(rf.peers))
	rf.matchIndex = make([]int, len(rf.peers))
	for peer := range rf.peers {
		rf.nextIndex[peer] = rf.lastIndex() + 1
	}
	go rf.lead(rf.currentTerm)
}
