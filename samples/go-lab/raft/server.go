// The tester's service on each peer. It concatenates one-letter commands.

package raft

import (
	"sync/atomic"

	"golab/labrpc"
	tester "golab/tester1"
)

type rfsrv struct {
	raft    *Raft
	disk    *tester.Persister
	applied atomic.Value // a string
}

// NewRfsrv starts a peer, and returns its Raft and its service.
func NewRfsrv(ends []*labrpc.ClientEnd, me int, persister *tester.Persister) []interface{} {
	applyCh := make(chan ApplyMsg)
	rs := &rfsrv{raft: MakeScripted(ends, me, persister, applyCh), disk: persister}
	go rs.serve(applyCh)
	return []interface{}{rs.raft, rs}
}

func (rs *rfsrv) serve(applyCh chan ApplyMsg) {
	text := ""
	for msg := range applyCh {
		if msg.SnapshotValid {
			text = string(msg.Snapshot)
		} else {
			text += msg.Command.(string)
		}
		rs.applied.Store(text)
	}
}

// Status is the reply to the tester's calls, which follow. Each sets only its own fields.
type Status struct {
	Term                int
	Leads               bool
	Applied             string
	Raftstate, Snapshot []byte
}

func (rs *rfsrv) GetState(_ *string, s *Status) { s.Term, s.Leads = rs.raft.GetState() }

func (rs *rfsrv) Start(command *string, s *Status) { _, s.Term, s.Leads = rs.raft.Start(*command) }

func (rs *rfsrv) Snapshot(text *string, _ *Status) { rs.raft.Snapshot(len(*text), []byte(*text)) }

func (rs *rfsrv) Applied(_ *string, s *Status) { s.Applied, _ = rs.applied.Load().(string) }

func (rs *rfsrv) Timeout(*string, *Status) {
	rs.raft.ballots.Add(len(rs.raft.peers) - 1)
	rs.raft.timeouts <- struct{}{}
}

func (rs *rfsrv) AwaitVotes(*string, *Status) { rs.raft.ballots.Wait() }

func (rs *rfsrv) Checkpoint(_ *string, s *Status) {
	disk := rs.disk.Copy()
	s.Raftstate, s.Snapshot = disk.ReadRaftState(), disk.ReadSnapshot()
}
