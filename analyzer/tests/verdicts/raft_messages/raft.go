// Package a is a Raft over TCP, with names and a wire format of its own. A test can turn on one of its bugs.
package a

import (
	"encoding/json"
	"errors"
	"math/rand"
	"net"
	"os"
	"sync"
	"time"
)

type role int

const (
	follower role = iota
	candidate
	leader
)

type Entry struct {
	Term       int
	Key, Value string
}

type Header struct{ Term int }

type Position struct{ Index, Term int }

type Election struct {
	Header
	Candidate int
	Last      Position
}

type Batch struct {
	Header
	Prev    Position
	Entries []Entry
	Commit  int
}

type Verdict struct {
	Header
	Accepted bool
}

type envelope struct {
	Election *Election
	Batch    *Batch
}

type Raft struct {
	mu          sync.Mutex
	id          int
	peers       []int
	addresses   []string
	bug         string
	heard       time.Time
	role        role
	currentTerm int
	votedFor    int
	log         []Entry
	commitIndex int
	matchIndex  map[int]int
}

type saved struct {
	Term, Vote int
	Log        []Entry
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func Open(id int, addresses []string, bug string) *Raft {
	state := saved{Vote: -1, Log: []Entry{{}}}
	if data, err := os.ReadFile("state"); err == nil {
		must(json.Unmarshal(data, &state))
	}
	r := &Raft{id: id, addresses: addresses, bug: bug, currentTerm: state.Term, votedFor: state.Vote, log: state.Log}
	r.peers = []int{(id + 1) % 3, (id + 2) % 3}
	listener, err := net.Listen("tcp", addresses[id])
	must(err)
	go r.serve(listener)
	go r.run()
	return r
}

func (r *Raft) save(state saved) {
	file, err := os.Create("state.new")
	must(err)
	must(json.NewEncoder(file).Encode(state))
	must(errors.Join(file.Sync(), os.Rename("state.new", "state"), file.Sync(), file.Close()))
}

func (r *Raft) serve(listener net.Listener) {
	for {
		connection, err := listener.Accept()
		must(err)
		go r.answer(connection)
	}
}

func (r *Raft) answer(connection net.Conn) {
	defer connection.Close()
	var request envelope
	var reply Verdict
	switch err := json.NewDecoder(connection).Decode(&request); {
	case err != nil:
		return
	case request.Election != nil:
		r.decide(request.Election, &reply)
	default:
		reply = r.store(*request.Batch)
	}
	_ = json.NewEncoder(connection).Encode(reply)
}

// call runs then with the lock, unless the term has ended.
func (r *Raft) call(peer, term int, request envelope, then func(isAccepted bool)) {
	connection, err := net.DialTimeout("tcp", r.addresses[peer], time.Second)
	if err != nil {
		return
	}
	defer connection.Close()
	var reply Verdict
	if json.NewEncoder(connection).Encode(request) != nil || json.NewDecoder(connection).Decode(&reply) != nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.adopt(reply.Term)
	if r.currentTerm == term {
		then(reply.Accepted)
	}
}

// adopt writes the disk before the memory.
func (r *Raft) adopt(term int) {
	if term > r.currentTerm {
		r.save(saved{term, -1, r.log})
		r.currentTerm, r.votedFor, r.role = term, -1, follower
	}
}

func (r *Raft) run() {
	for {
		patience := time.Duration(300+rand.Intn(600)) * time.Millisecond
		time.Sleep(100 * time.Millisecond)
		r.mu.Lock()
		if r.role == leader {
			r.replicate()
		} else if time.Since(r.heard) > patience {
			r.campaign()
		}
		r.mu.Unlock()
	}
}

func (r *Raft) last() Position { return Position{len(r.log) - 1, r.log[len(r.log)-1].Term} }

func (r *Raft) campaign() {
	r.save(saved{r.currentTerm + 1, r.id, r.log})
	r.currentTerm, r.votedFor, r.role, r.heard = r.currentTerm+1, r.id, candidate, time.Now()
	for _, peer := range r.peers {
		request := &(Election{Header{r.currentTerm}, r.id, r.last()})
		go r.call(peer, r.currentTerm, envelope{request, nil}, func(isGranted bool) {
			if isGranted && r.role == candidate {
				r.role, r.matchIndex = leader, map[int]int{}
			}
		})
	}
}

func (r *Raft) decide(request *Election, reply *Verdict) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.adopt(request.Term)
	own, other := r.last(), request.Last
	isUpToDate := other.Term > own.Term || other.Term == own.Term && other.Index >= own.Index
	isFree := r.votedFor == -1 || r.votedFor == request.Candidate
	*reply = Verdict{Header{r.currentTerm}, request.Term == r.currentTerm && isUpToDate && isFree}
	if reply.Accepted {
		r.save(saved{r.currentTerm, request.Candidate, r.log})
		r.votedFor, r.heard = request.Candidate, time.Now()
	}
}

func (r *Raft) replicate() {
	for _, peer := range r.peers {
		r.sendEntries(peer)
	}
}

func (r *Raft) sendEntries(peer int) {
	previous, last := r.matchIndex[peer], len(r.log)-1
	entries := append([]Entry{}, r.log[previous+1:]...)
	if r.bug == "skips" && len(entries) > 1 {
		entries = entries[1:]
	}
	request := &Batch{Header{r.currentTerm}, Position{previous, r.log[previous].Term}, entries, r.commitIndex}
	go r.call(peer, r.currentTerm, envelope{Batch: request}, func(isStored bool) {
		if isStored && last > r.matchIndex[peer] {
			r.matchIndex[peer] = last
		}
		if isStored && last > r.commitIndex && r.log[last].Term == r.currentTerm {
			r.commitIndex = last
		}
	})
}

func (r *Raft) store(request Batch) Verdict {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.adopt(request.Term)
	previous := request.Prev
	if request.Term < r.currentTerm || previous.Index >= len(r.log) || r.log[previous.Index].Term != previous.Term {
		return Verdict{Header{r.currentTerm}, false}
	}
	r.role, r.heard = follower, time.Now()
	for i, entry := range request.Entries {
		if at := previous.Index + 1 + i; at == len(r.log) || r.log[at].Term != entry.Term && r.bug != "keeps" {
			r.log = append(r.log[:at], request.Entries[i:]...) // stored
			if r.bug != "unsynced" {
				r.save(saved{r.currentTerm, r.votedFor, r.log})
			}
			break
		}
	}
	r.commitIndex = max(r.commitIndex, min(request.Commit, previous.Index+len(request.Entries)))
	return Verdict{Header{r.currentTerm}, true}
}

// Submit writes a key, or reads it if the value is empty.
func (r *Raft) Submit(key, value string) (string, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.role != leader {
		return "", errors.New("not the leader")
	}
	term, index := r.currentTerm, len(r.log)
	r.log = append(r.log, Entry{term, key, value})
	r.save(saved{term, r.votedFor, r.log})
	r.replicate()
	for r.commitIndex < index && r.currentTerm == term {
		r.mu.Unlock()
		time.Sleep(20 * time.Millisecond)
		r.mu.Lock()
	}
	if r.currentTerm != term {
		return "", errors.New("deposed")
	}
	for ; index > 0; index-- {
		if entry := r.log[index]; entry.Key == key && entry.Value != "" {
			return entry.Value, nil
		}
	}
	return "", nil
}
