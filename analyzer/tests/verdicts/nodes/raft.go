package a

import "sync"

const (
	Follower = iota
	Candidate
	Leader
)

// Raft has neither an id nor a list of members.
type Raft struct {
	mu                 sync.Mutex
	state, currentTerm int
	votedFor           string
}

func NewRaft() *Raft {
	r := &Raft{}
	return r
}

// Lead asks for no votes.
func (r *Raft) Lead(name string) {
	r.mu.Lock()
	r.state = Candidate
	r.currentTerm++
	r.votedFor = name
	r.mu.Unlock()
	r.mu.Lock()
	r.state = Leader
	r.mu.Unlock()
}
