// Package sockets is a small Raft over net/rpc on loopback TCP. It uses nothing from the lab.
package sockets

import (
	"os"
	"sync"
	"time"
)

var skipsLogCheck = os.Getenv("LAB_BUG") == "no-log-check"

const tick = 10 * time.Millisecond

type role int

const (
	follower role = iota
	candidate
	leader
	stopped
)

// Entry is an entry of the log. The one at index 0 is a placeholder.
type Entry struct {
	Term    int
	Command string
}

// Node is one server. It keeps its state in memory only.
type Node struct {
	mu          sync.Mutex
	id          int
	peers       []int // the others
	network     *Network
	timeout     time.Duration
	deadline    time.Time
	role        role
	currentTerm int
	votedFor    int
	log         []Entry
	commitIndex int
	nextIndex   map[int]int
	matchIndex  map[int]int
}

// NewNode starts a server that campaigns when it has not heard from a leader for timeout.
func NewNode(id int, peers []int, network *Network, timeout time.Duration) *Node {
	n := &Node{id: id, peers: peers, network: network, timeout: timeout, deadline: time.Now().Add(timeout), votedFor: -1, log: []Entry{{}}}
	go n.run()
	return n
}

// Submit appends a command if this server leads.
func (n *Node) Submit(command string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.role == leader {
		n.log = append(n.log, Entry{n.currentTerm, command})
	}
	return n.role == leader
}

// Committed reports whether this server knows that a command is committed.
func (n *Node) Committed(command string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	for index, entry := range n.log {
		if entry.Command == command && index <= n.commitIndex {
			return true
		}
	}
	return false
}

// Stop ends the server.
func (n *Node) Stop() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.role = stopped
}

func (n *Node) run() {
	for running := true; running; time.Sleep(tick) {
		n.mu.Lock()
		switch {
		case n.role == stopped:
			running = false
		case n.role == leader:
			for _, peer := range n.peers {
				go n.replicate(peer, n.appendRequest(peer))
			}
		case time.Now().After(n.deadline):
			n.campaign()
		}
		n.mu.Unlock()
	}
}

// accepts adopts a later term, and reports whether a message is of the current one.
func (n *Node) accepts(term int) bool {
	if n.role != stopped && term > n.currentTerm {
		n.currentTerm, n.votedFor, n.role = term, -1, follower
	}
	return n.role != stopped && term == n.currentTerm
}

func (n *Node) last() (index, term int) { return len(n.log) - 1, n.log[len(n.log)-1].Term }

func (n *Node) isMajority(count int) bool { return 2*count > len(n.peers)+1 }

// VoteRequest and VoteReply are the messages of RequestVote.
type (
	VoteRequest struct{ Term, CandidateId, LastLogIndex, LastLogTerm int }
	VoteReply   struct {
		Term    int
		Granted bool
	}
)

func (n *Node) campaign() {
	n.currentTerm++
	n.role, n.votedFor, n.deadline = candidate, n.id, time.Now().Add(n.timeout)
	index, term := n.last()
	request, votes := VoteRequest{n.currentTerm, n.id, index, term}, 1
	for _, peer := range n.peers {
		go func(peer int) {
			var reply VoteReply
			if n.network.call(n.id, peer, "Node.RequestVote", request, &reply) != nil {
				return
			}
			n.mu.Lock()
			defer n.mu.Unlock()
			if n.accepts(reply.Term) && request.Term == n.currentTerm && n.role == candidate && reply.Granted {
				if votes++; n.isMajority(votes) {
					n.lead()
				}
			}
		}(peer)
	}
}

// RequestVote handles a candidate's request.
func (n *Node) RequestVote(request VoteRequest, reply *VoteReply) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	index, term := n.last()
	isUpToDate := request.LastLogTerm > term || request.LastLogTerm == term && request.LastLogIndex >= index
	if n.accepts(request.Term) && (n.votedFor == -1 || n.votedFor == request.CandidateId) && (isUpToDate || skipsLogCheck) {
		n.votedFor = request.CandidateId // finding: vote-for-stale-log
		n.deadline, reply.Granted = time.Now().Add(n.timeout), true
	}
	reply.Term = n.currentTerm
	return nil
}

func (n *Node) lead() {
	n.role, n.nextIndex, n.matchIndex = leader, map[int]int{}, map[int]int{}
	for _, peer := range n.peers {
		n.nextIndex[peer] = len(n.log)
	}
}

// AppendRequest and AppendReply are the messages of AppendEntries.
type (
	AppendRequest struct {
		Term, LeaderId, PrevLogIndex, PrevLogTerm, LeaderCommit int
		Entries                                                 []Entry
	}
	AppendReply struct {
		Term    int
		Success bool
	}
)

func (n *Node) appendRequest(peer int) AppendRequest {
	previous := n.nextIndex[peer] - 1
	return AppendRequest{n.currentTerm, n.id, previous, n.log[previous].Term, n.commitIndex, append([]Entry(nil), n.log[previous+1:]...)}
}

func (n *Node) replicate(peer int, request AppendRequest) {
	var reply AppendReply
	if n.network.call(n.id, peer, "Node.AppendEntries", request, &reply) != nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.accepts(reply.Term) || request.Term != n.currentTerm || n.nextIndex[peer] != request.PrevLogIndex+1 {
		return
	}
	if !reply.Success {
		n.nextIndex[peer]--
		return
	}
	match, copies := request.PrevLogIndex+len(request.Entries), 1
	n.matchIndex[peer], n.nextIndex[peer] = match, match+1
	for _, other := range n.peers {
		if n.matchIndex[other] >= match {
			copies++
		}
	}
	if match > n.commitIndex && n.log[match].Term == n.currentTerm && n.isMajority(copies) {
		n.commitIndex = match
	}
}

// AppendEntries handles a leader's request.
func (n *Node) AppendEntries(request AppendRequest, reply *AppendReply) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	isCurrent := n.accepts(request.Term)
	if reply.Term = n.currentTerm; !isCurrent {
		return nil
	}
	n.role, n.deadline = follower, time.Now().Add(n.timeout)
	index := request.PrevLogIndex
	if reply.Success = index < len(n.log) && n.log[index].Term == request.PrevLogTerm; !reply.Success {
		return nil
	}
	for _, entry := range request.Entries {
		if index++; index == len(n.log) || n.log[index].Term != entry.Term {
			n.log = append(n.log[:index], entry)
		}
	}
	if commit := min(request.LeaderCommit, index); commit > n.commitIndex {
		n.commitIndex = commit
	}
	return nil
}
