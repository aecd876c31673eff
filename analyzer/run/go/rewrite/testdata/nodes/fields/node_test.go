package fields

import "testing"

func start(id int, disk *Disk) *Node {
	n := New(id, []int{3 - id}, disk, make(chan Committed, 1))
	n.Start()
	return n
}

func elected() (leader, follower *Node) {
	leader, follower = start(1, &Disk{}), start(2, &Disk{})
	leader.Campaign(follower)
	return leader, follower
}

func TestRestart(t *testing.T) {
	leader, follower := elected()
	leader.Commit(7, follower)
	leader.Stop()
	follower.Stop()
	start(1, leader.disk)
}

func TestClusters(t *testing.T) {
	first, _ := elected()
	leader, follower := elected()
	first.Stop()
	start(1, first.disk)
	leader.Stop()
	follower.Stop()
	elected()
}

func TestSetsState(t *testing.T) {
	leader, follower := elected()
	follower.currentTerm = 0
	follower.Campaign(leader)
}

func TestMakesUpRequest(t *testing.T) {
	_, follower := elected()
	follower.Vote(VoteRequest{Term: 1, CandidateId: 2})
}
