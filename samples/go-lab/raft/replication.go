// Heartbeats, log replication and commitment.

package raft

import "time"

const heartbeatInterval = 50 * time.Millisecond

type AppendEntriesArgs struct {
	Term, LeaderId, PrevLogIndex, PrevLogTerm, LeaderCommit int
	Entries                                                 []Entry
}

type AppendEntriesReply struct {
	Term      int
	Success   bool
	RetryFrom int // after a mismatch: the follower's first uncommitted index
}

// AppendEntries handles a leader's heartbeat or entries.
func (rf *Raft) AppendEntries(args *AppendEntriesArgs, reply *AppendEntriesReply) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.observe(args.Term)
	reply.Term = rf.currentTerm
	if args.Term < rf.currentTerm {
		return
	}
	rf.role, rf.hasHeard = Follower, true
	if bug == "early-commit" && args.LeaderCommit <= rf.lastIndex() {
		rf.commit(args.LeaderCommit)
	}
	matches := rf.contains(args.PrevLogIndex, args.PrevLogTerm)
	if bug == "reject-match" {
		matches = matches && args.PrevLogIndex == rf.lastIndex()
	}
	if !matches {
		reply.RetryFrom = rf.commitIndex + 1
		return
	}
	if bug == "truncate" {
		rf.log = rf.log[:args.PrevLogIndex+1-rf.lastIncludedIndex] // finding: confirmed-entry-lost
	}
	for i, entry := range args.Entries {
		if index := args.PrevLogIndex + 1 + i; !rf.contains(index, entry.Term) {
			rf.log = append(rf.log[:index-rf.lastIncludedIndex], args.Entries[i:]...)
			rf.persist()
			break
		}
	}
	committed := args.PrevLogIndex + len(args.Entries)
	if args.LeaderCommit < committed {
		committed = args.LeaderCommit
	}
	rf.commit(committed)
	reply.Success = true
}

// contains reports whether the log or the snapshot has an entry of the leader's log.
func (rf *Raft) contains(index, term int) bool {
	return index < rf.lastIncludedIndex || index <= rf.lastIndex() && rf.entry(index).Term == term
}

func (rf *Raft) commit(index int) {
	if index > rf.commitIndex {
		rf.commitIndex = index
		rf.applicable.Broadcast()
	}
}

func (rf *Raft) leads(term int) bool { return rf.role == Leader && rf.currentTerm == term }

func (rf *Raft) lead(term int) {
	for rf.broadcast(term) {
		time.Sleep(heartbeatInterval)
	}
}

// broadcast sends each follower what it lacks. It returns false once the peer no longer leads term.
func (rf *Raft) broadcast(term int) bool {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if rf.killed() || !rf.leads(term) {
		return false
	}
	for peer, next := range rf.nextIndex {
		switch {
		case peer == rf.me:
		case next <= rf.lastIncludedIndex:
			go rf.sendSnapshot(peer, InstallSnapshotArgs{term, rf.me, rf.lastIncludedIndex, rf.log[0].Term, rf.snapshot})
		default:
			entries := append([]Entry(nil), rf.log[next-rf.lastIncludedIndex:]...)
			go rf.sendEntries(peer, AppendEntriesArgs{term, rf.me, next - 1, rf.entry(next - 1).Term, rf.commitIndex, entries})
		}
	}
	return true
}

func (rf *Raft) sendEntries(peer int, args AppendEntriesArgs) {
	var reply AppendEntriesReply
	if !rf.peers[peer].Call("Raft.AppendEntries", &args, &reply) {
		return
	}
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.observe(reply.Term)
	if !rf.leads(args.Term) {
		return
	}
	if reply.Success {
		rf.acknowledge(peer, args.PrevLogIndex+len(args.Entries))
	} else if reply.RetryFrom > rf.matchIndex[peer] {
		rf.nextIndex[peer] = reply.RetryFrom
	}
}

// acknowledge records that peer has the log up to index, and commits what a majority has.
func (rf *Raft) acknowledge(peer, index int) {
	if index <= rf.matchIndex[peer] {
		return
	}
	rf.matchIndex[peer] = index
	rf.nextIndex[peer] = index + 1
	for ; index > rf.commitIndex && rf.entry(index).Term == rf.currentTerm; index-- {
		copies := 1
		for _, match := range rf.matchIndex {
			if match >= index {
				copies++
			}
		}
		if copies > len(rf.peers)/2 {
			rf.commit(index)
		}
	}
}
