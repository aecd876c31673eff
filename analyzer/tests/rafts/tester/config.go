// A cluster of three peers and their services. Names and failure messages follow the course's tester.

package raft

import (
	"fmt"
	"log"
	"strconv"
	"sync"
	"testing"
	"time"

	"golab/labrpc"
	tester "golab/tester1"
)

const (
	servers  = 3
	patience = 4 * time.Second
	// roundsToAgree is how long one leader gets for a command. It keeps the traces of stalls small.
	roundsToAgree = 15
)

// service is the state machine of one incarnation. Its state, and so its snapshot, is the last index that it has applied.
type service struct{ applied int }

type config struct {
	t         *testing.T
	net       *labrpc.Network
	gates     []*labrpc.Gate
	rafts     [servers]*Raft
	saved     [servers]*tester.Persister
	connected [servers]bool
	starts    [servers]int
	commands  int
	watchdog  *time.Timer

	mu            sync.Mutex
	services      [servers]*service
	committed     map[int]interface{}
	snapshotEvery int
}

func make_config(t *testing.T) *config {
	cfg := &config{t: t, net: labrpc.MakeNetwork(), committed: map[int]interface{}{}}
	cfg.watchdog = time.AfterFunc(2*patience, func() { log.Fatalf("test took longer than %v", 2*patience) })
	for i := range servers {
		cfg.saved[i] = tester.MakePersister()
		cfg.start1(i)
	}
	return cfg
}

func (cfg *config) cleanup() {
	cfg.net.Cleanup()
	for _, gate := range cfg.gates {
		gate.Open()
	}
	for _, rf := range cfg.rafts {
		rf.Kill()
	}
	cfg.watchdog.Stop()
}

// endname differs between incarnations, so that a crashed peer stays disconnected.
func (cfg *config) endname(from, to int) string {
	return fmt.Sprintf("%d.%d->%d", from, cfg.starts[from], to)
}

func (cfg *config) start1(i int) {
	cfg.starts[i]++
	var ends []*labrpc.ClientEnd
	for to := range servers {
		ends = append(ends, cfg.net.MakeEnd(cfg.endname(i, to)))
		cfg.net.Connect(cfg.endname(i, to), to)
	}
	cfg.services[i] = &service{applied: decode(cfg.saved[i].ReadSnapshot())}
	applyCh := make(chan ApplyMsg)
	cfg.rafts[i] = Make(ends, i, cfg.saved[i], applyCh)
	go cfg.applier(i, cfg.rafts[i], cfg.services[i], applyCh)
	server := labrpc.MakeServer()
	server.AddService(labrpc.MakeService(cfg.rafts[i]))
	cfg.net.AddServer(i, server)
	cfg.connect(i)
}

func (cfg *config) restart(peers ...int) {
	for _, i := range peers {
		cfg.disconnect(i)
		cfg.net.DeleteServer(i)
		cfg.saved[i] = cfg.saved[i].Copy()
		cfg.rafts[i].Kill()
		cfg.start1(i)
	}
}

func encode(index int) []byte { return []byte(strconv.Itoa(index)) }

func decode(snapshot []byte) int {
	if len(snapshot) == 0 {
		return 0
	}
	index, err := strconv.Atoi(string(snapshot))
	must(err)
	return index
}

func (cfg *config) applier(i int, rf *Raft, s *service, applyCh chan ApplyMsg) {
	for msg := range applyCh {
		cfg.mu.Lock()
		cfg.apply(i, s, msg)
		every := cfg.snapshotEvery
		cfg.mu.Unlock()
		if msg.CommandValid && every > 0 && msg.CommandIndex%every == 0 {
			rf.Snapshot(msg.CommandIndex, encode(msg.CommandIndex))
		}
	}
}

func (cfg *config) apply(i int, s *service, msg ApplyMsg) {
	if msg.SnapshotValid {
		s.applied = decode(msg.Snapshot)
		if s.applied != msg.SnapshotIndex {
			log.Fatalf("apply error: server %d snapshot doesn't match m.SnapshotIndex", i)
		}
		return
	}
	if msg.CommandIndex != s.applied+1 {
		log.Fatalf("apply error: server %d apply out of order, expected index %d, got %d", i, s.applied+1, msg.CommandIndex)
	}
	if other, ok := cfg.committed[msg.CommandIndex]; ok && other != msg.Command {
		log.Fatalf("apply error: commit index=%d server=%d %v != %v", msg.CommandIndex, i, msg.Command, other)
	}
	cfg.committed[msg.CommandIndex] = msg.Command
	s.applied++
}

func (cfg *config) applied(i int) int {
	cfg.mu.Lock()
	defer cfg.mu.Unlock()
	return cfg.services[i].applied
}

// snapshot compacts the logs of these peers up to an index that they have applied.
func (cfg *config) snapshot(index int, peers ...int) {
	for _, i := range peers {
		cfg.rafts[i].Snapshot(index, encode(index))
	}
}

func (cfg *config) connect(i int) { cfg.setConnected(i, true) }

func (cfg *config) disconnect(i int) { cfg.setConnected(i, false) }

func (cfg *config) setConnected(i int, connected bool) {
	cfg.connected[i] = connected
	for other, up := range cfg.connected {
		cfg.net.Enable(cfg.endname(i, other), connected && up)
		cfg.net.Enable(cfg.endname(other, i), connected && up)
	}
}

// hold delays one leg of the calls between two peers, until the gate opens.
func (cfg *config) hold(from, to int, method string, leg labrpc.Leg) *labrpc.Gate {
	gate := cfg.net.Hold(cfg.endname(from, to), "Raft."+method, leg)
	cfg.gates = append(cfg.gates, gate)
	return gate
}

// bypass lets new messages overtake those that are held.
func (cfg *config) bypass(from, to int, method string, leg labrpc.Leg) {
	cfg.hold(from, to, method, leg).Open()
}

func (cfg *config) until(failure string, done func() bool) {
	cfg.t.Helper()
	for start := time.Now(); !done(); time.Sleep(heartbeatInterval / 2) {
		if time.Since(start) > patience {
			cfg.t.Fatal(failure)
		}
	}
}

func (cfg *config) await(gate *labrpc.Gate, messages int) {
	cfg.t.Helper()
	cfg.until("timed out waiting for a message", func() bool { return gate.Arrivals() >= messages })
}

// leader returns the peer that leads the highest term of the connected peers, or -1.
func (cfg *config) leader() (leader, highest int) {
	leader = -1
	for i, rf := range cfg.rafts {
		if !cfg.connected[i] {
			continue
		}
		term, leads := rf.GetState()
		if term > highest {
			leader, highest = -1, term
		}
		if leads && term == highest {
			leader = i
		}
	}
	return leader, highest
}

// checkOneLeader waits for a leader, and returns it and the two other peers.
func (cfg *config) checkOneLeader() (leader, a, b int) {
	cfg.t.Helper()
	cfg.until("expected one leader, got none", func() bool {
		leader, _ = cfg.leader()
		return leader >= 0
	})
	return leader, (leader + 1) % servers, (leader + 2) % servers
}

// submit gives a peer new commands, and returns the index of the last.
func (cfg *config) submit(i, count int) (index int) {
	for range count {
		cfg.commands++
		index, _, _ = cfg.rafts[i].Start(100 + cfg.commands)
	}
	return index
}

// one submits a command to each new leader, until these peers have applied it. It returns the index.
func (cfg *config) one(peers ...int) (index int) {
	cfg.t.Helper()
	submittedIn, since := 0, time.Now()
	const failure = "one() failed to reach agreement"
	cfg.until(failure, func() bool {
		cfg.t.Helper()
		if leader, term := cfg.leader(); leader >= 0 && term > submittedIn {
			index, submittedIn, since = cfg.submit(leader, 1), term, time.Now()
		} else if leader >= 0 && time.Since(since) > roundsToAgree*heartbeatInterval {
			cfg.t.Fatal(failure)
		}
		for _, i := range peers {
			if cfg.applied(i) < index {
				return false
			}
		}
		return index > 0
	})
	return index
}
