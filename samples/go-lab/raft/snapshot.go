// Log compaction and snapshot transfer.

package raft

type InstallSnapshotArgs struct {
	Term, LeaderId, LastIncludedIndex, LastIncludedTerm int
	Data                                                []byte
}

type InstallSnapshotReply struct{ Term int }

// Snapshot replaces the log up to index with the service's snapshot.
func (rf *Raft) Snapshot(index int, snapshot []byte) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	if index > rf.lastIncludedIndex {
		rf.compact(index, rf.entry(index).Term, snapshot)
	}
}

// InstallSnapshot handles a leader's snapshot.
func (rf *Raft) InstallSnapshot(args *InstallSnapshotArgs, reply *InstallSnapshotReply) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.observe(args.Term)
	reply.Term = rf.currentTerm
	if args.Term < rf.currentTerm {
		return
	}
	rf.role = Follower
	if args.LastIncludedIndex > rf.commitIndex {
		rf.compact(args.LastIncludedIndex, args.LastIncludedTerm, args.Data)
		rf.commit(args.LastIncludedIndex)
	}
}

func (rf *Raft) compact(index, term int, snapshot []byte) {
	if bug == "compact-by-raft-index" {
		rf.lastIncludedIndex = index
		rf.log = rf.log[index:]
		return
	}
	kept := []Entry{{Term: term}}
	if rf.contains(index, term) {
		kept = append(kept, rf.log[index-rf.lastIncludedIndex+1:]...)
	}
	rf.log = kept
	rf.lastIncludedIndex = index
	rf.snapshot = snapshot
	rf.persist()
}

func (rf *Raft) sendSnapshot(peer int, args InstallSnapshotArgs) {
	var reply InstallSnapshotReply
	if !rf.peers[peer].Call("Raft.InstallSnapshot", &args, &reply) {
		return
	}
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.observe(reply.Term)
	if rf.leads(args.Term) {
		rf.acknowledge(peer, args.LastIncludedIndex)
	}
}
