package raft

import "time"

// watchedCall panics if its reply has a value while the call is still waiting for the network.
func (rf *Raft) watchedCall(peer int, args *AppendEntriesArgs, reply *AppendEntriesReply) bool {
	hasReturned := false
	time.AfterFunc(50*time.Millisecond, func() {
		if reply.Term != 0 && !hasReturned {
			panic("the reply was decoded early")
		}
	})
	ok := rf.peers[peer].Call("Raft.AppendEntries", args, reply)
	hasReturned = true
	return ok
}
