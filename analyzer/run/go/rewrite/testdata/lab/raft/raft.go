// Package raft has Raft's state changes but no protocol: the test calls each step.
package raft

import (
	"bytes"
	"encoding/gob"
	"flag"
	"lab/labrpc"
	"sync"
	"sync/atomic"
)

var (
	before = flag.Int("before", 1, "placeholders in a new log")
	after  = flag.Int("after", 1, "placeholders in a compacted log")
	bias   = flag.Int("bias", 0, "the offset minus the snapshot's index")
	skew   = flag.Int("skew", 0, "added to the term that GetState returns")
	own    = flag.Int("own", -1, "the vote of candidate 0")
)

type Persister struct{ data []byte }

func (p *Persister) Save(data []byte)      { p.data = data }
func (p *Persister) ReadRaftState() []byte { return p.data }

type Entry struct {
	Term    int
	Command interface{}
}

type ApplyMsg struct {
	CommandValid bool
	Command      interface{}
	CommandIndex int
}

type Ballot struct {
	Term    int
	Granted bool
}

type Raft struct {
	mu                                  sync.Mutex
	peers                               []*labrpc.ClientEnd
	disk                                *Persister
	applyCh, queue                      chan ApplyMsg
	role                                string
	term, votedFor, offset, commitIndex int
	log                                 []Entry
	nextIndex                           [3]int
	followers                           []struct{ match atomic.Int64 }
}

func Make(peers []*labrpc.ClientEnd, me int, disk *Persister, applyCh chan ApplyMsg) *Raft {
	rf := &Raft{peers: peers, disk: disk, applyCh: applyCh, queue: make(chan ApplyMsg, 1), votedFor: -1}
	rf.log = make([]Entry, *before)
	rf.followers = make([]struct{ match atomic.Int64 }, len(peers))
	d := gob.NewDecoder(bytes.NewReader(disk.ReadRaftState()))
	d.Decode(&rf.term)
	d.Decode(&rf.offset)
	d.Decode(&rf.log)
	return rf
}

// persist omits votedFor.
func (rf *Raft) persist() {
	var buffer bytes.Buffer
	e := gob.NewEncoder(&buffer)
	e.Encode(rf.term)
	e.Encode(rf.offset)
	e.Encode(rf.log)
	rf.disk.Save(buffer.Bytes())
}

func (rf *Raft) GetState() (int, bool) { return rf.term + *skew, rf.role == "leader" }

func (rf *Raft) RequestVote(args, reply *Ballot) {
	rf.term, rf.votedFor, reply.Granted = args.Term, 0, true
}

func (rf *Raft) Reject(args, reply *Ballot) {}

func (rf *Raft) Elect() {
	rf.mu.Lock()
	rf.role = "candidate"
	rf.term++
	rf.votedFor = *own
	rf.mu.Unlock()
	rf.peers[2].Call("Raft.RequestVote", &Ballot{Term: rf.term}, &Ballot{})
	rf.peers[1].Call("Raft.RequestVote", &Ballot{Term: rf.term}, &Ballot{})
	rf.mu.Lock()
	rf.mu.Unlock()
	rf.role = "leader"
	rf.peers[1].Call("Raft.Reject", &Ballot{}, &Ballot{})
	rf.nextIndex[1] = 0
}

// Start expects the index as the command.
func (rf *Raft) Start(command interface{}) (int, int, bool) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.log = append(rf.log, Entry{rf.term, command})
	rf.persist()
	rf.followers[1].match.Add(1)
	rf.commitIndex++
	rf.queue <- ApplyMsg{true, command, rf.commitIndex}
	rf.applyCh <- <-rf.queue
	return rf.commitIndex, rf.term, true
}

// Snapshot expects the last index but one.
func (rf *Raft) Snapshot(index int, data []byte) {
	rf.log = rf.log[len(rf.log)-1-*after:]
	rf.offset = index + *bias
	rf.followers[2].match.Store(int64(index))
	rf.persist()
}

type Clerk struct{ value string }

func (c *Clerk) Put(key, value string) { c.value = value }
func (c *Clerk) Get(key string) string { return c.value }
