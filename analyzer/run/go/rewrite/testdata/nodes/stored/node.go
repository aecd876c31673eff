// A scripted fragment of Raft with atomics, a store, and named members that change.
package stored

import (
	"errors"
	"sync/atomic"
)

const (
	Follower uint32 = iota
	Candidate
	Leader
)

type Record struct {
	Index, Term uint64
	Data        []byte
}

type Store interface {
	Put(records []*Record) error
	Drop(from, to uint64)
}

type Memory struct{ isFull bool }

func (m *Memory) Put([]*Record) error {
	if m.isFull {
		return errors.New("full")
	}
	return nil
}

func (*Memory) Drop(from, to uint64) {}

type Member struct {
	Address string
	Votes   bool
}

type Node struct {
	era, commitIndex, snapshotIndex uint64
	state                           uint32
	address                         string
	view                            struct{ all []Member }
	store                           Store
}

func New(address string, store Store, members ...Member) *Node {
	n := &Node{address: address, store: store}
	n.view.all = members
	go func() {}()
	return n
}

func (n *Node) getEra() uint64 { return atomic.LoadUint64(&n.era) }

func (n *Node) saveVote(term uint64, candidate []byte) error { return nil }

func (n *Node) Lead(added Member) {
	atomic.AddUint64(&n.era, 1)
	atomic.StoreUint32(&n.state, Candidate)
	n.saveVote(n.getEra(), []byte(n.address))
	atomic.StoreUint32(&n.state, Leader)
	n.view.all = append(n.view.all, added)
}

func (n *Node) Write() {
	if err := n.store.Put([]*Record{{1, 1, nil}, {2, 1, []byte("a")}, {3, 1, []byte("b")}}); err != nil {
		return
	}
	atomic.StoreUint64(&n.commitIndex, 2)
	atomic.StoreUint64(&n.snapshotIndex, 1)
	n.store.Drop(1, 1)
	n.store.Drop(3, 3)
}

func (n *Node) Close() {}
