// A scripted fragment of Raft with the usual fields, ids from 1 and log indexes from 0. The tests play the network.
package fields

import "sync"

const (
	Follower = iota
	Candidate
	Leader
	Dead
)

type Entry struct {
	Term    int
	Command any
}

type Committed struct {
	Index   int
	Command any
}

type Disk struct {
	term, vote int
	log        []Entry
}

type Server struct {
	serverId int
	node     *Node
}

type Node struct {
	mu                                        sync.Mutex
	id, state, currentTerm, votedFor, ordinal int
	commitIndex                               int
	peerIds                                   []int
	log                                       []Entry
	disk                                      *Disk
	applied                                   chan Committed
}

type VoteRequest struct{ Term, CandidateId, LastLogTerm int }

type AppendRequest struct {
	Term, LeaderId, PrevLogTerm int
	Entries                     []Entry
}

func New(id int, peerIds []int, disk *Disk, applied chan Committed) *Node {
	n := &Node{id: id, peerIds: peerIds, commitIndex: -1, disk: disk, applied: applied}
	return n
}

func (n *Node) Start() {
	n.currentTerm, n.votedFor, n.log = n.disk.term, n.disk.vote, n.disk.log
	done := make(chan bool)
	go close(done)
	<-done
}

func (n *Node) Stop() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.state, *n.disk = Dead, Disk{n.currentTerm, n.votedFor, n.log}
}

func (n *Node) Campaign(voter *Node) {
	n.mu.Lock()
	n.currentTerm++
	n.state, n.votedFor = Candidate, n.id
	request := VoteRequest{n.currentTerm, n.id, 0}
	n.mu.Unlock()
	voter.Vote(request)
	n.state = Leader
}

func (n *Node) Vote(request VoteRequest) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.currentTerm, n.state, n.votedFor = request.Term, Follower, request.CandidateId
}

func (n *Node) Commit(command any, follower *Node) {
	n.mu.Lock()
	n.log = append(n.log, Entry{Term: n.currentTerm}, Entry{n.currentTerm, command})
	n.mu.Unlock()
	follower.Append(&AppendRequest{n.currentTerm, n.id, 0, n.log})
	n.commitIndex = len(n.log) - 1
	n.applied <- Committed{n.commitIndex, command}
}

func (n *Node) Append(request *AppendRequest) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.log = request.Entries
}
