package raft

// Campaign makes the peer start an election. It lets the testers of other packages choose the leader.
func (rf *Raft) Campaign() {
	rf.ballots.Add(len(rf.peers) - 1)
	rf.timeouts <- struct{}{}
	rf.ballots.Wait()
}
