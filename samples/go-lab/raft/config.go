// The tester: a cluster in one process, whose service concatenates one-letter
// commands. Methods that the labs' tester also has keep their names.

package raft

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"golab/labrpc"
)

// patience bounds the tester's waits. It is long so that load cannot fail a test.
const patience = time.Minute

type config struct {
	t         *testing.T
	n         int
	net       *labrpc.Network
	rafts     []*Raft
	saved     []*Persister
	connected []bool
	starts    []int
	applied   []*atomic.Value // the state of each peer's service, a string
}

func make_config(t *testing.T, n int) *config {
	cfg := &config{
		t: t, n: n, net: labrpc.MakeNetwork(),
		rafts: make([]*Raft, n), saved: make([]*Persister, n), connected: make([]bool, n),
		starts: make([]int, n), applied: make([]*atomic.Value, n),
	}
	for i := range cfg.rafts {
		cfg.saved[i] = MakePersister()
		cfg.start1(i)
		cfg.connect(i)
	}
	return cfg
}

func (cfg *config) begin(description string) { cfg.t.Log(description) }

func (cfg *config) cleanup() {
	cfg.net.Cleanup()
	for _, rf := range cfg.rafts {
		if rf != nil {
			rf.Kill()
		}
	}
}

// endname differs between incarnations, so that a crashed peer stays disconnected.
func (cfg *config) endname(from, to int) string {
	return fmt.Sprintf("%d.%d->%d", from, cfg.starts[from], to)
}

// start1 starts a peer that is not running, and leaves it disconnected.
func (cfg *config) start1(i int) {
	cfg.starts[i]++
	var ends []*labrpc.ClientEnd
	for to := 0; to < cfg.n; to++ {
		ends = append(ends, cfg.net.MakeEnd(cfg.endname(i, to)))
		cfg.net.Connect(cfg.endname(i, to), to)
	}
	applyCh := make(chan ApplyMsg)
	cfg.applied[i] = new(atomic.Value)
	go serve(applyCh, cfg.applied[i])
	cfg.rafts[i] = Make(ends, i, cfg.saved[i], applyCh)
	server := labrpc.MakeServer()
	server.AddService(labrpc.MakeService(cfg.rafts[i]))
	cfg.net.AddServer(i, server)
}

func serve(applyCh chan ApplyMsg, applied *atomic.Value) {
	text := ""
	for msg := range applyCh {
		if msg.SnapshotValid {
			text = string(msg.Snapshot)
		} else {
			text += msg.Command.(string)
		}
		applied.Store(text)
	}
}

func (cfg *config) crash1(i int) {
	cfg.disconnect(i)
	cfg.net.DeleteServer(i)
	cfg.rafts[i].Kill()
	cfg.rafts[i], cfg.saved[i] = nil, cfg.saved[i].Copy()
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

// hold delays one leg of the calls between two peers.
func (cfg *config) hold(from, to int, method string, leg labrpc.Leg) *labrpc.Gate {
	return cfg.net.Hold(cfg.endname(from, to), "Raft."+method, leg)
}

func (cfg *config) until(what string, done func() bool) {
	cfg.t.Helper()
	for start := time.Now(); !done(); time.Sleep(20 * time.Millisecond) {
		if time.Since(start) > patience {
			cfg.t.Fatalf("timed out waiting for %s", what)
		}
	}
}

// await waits until a message has reached each gate.
func (cfg *config) await(gates ...*labrpc.Gate) {
	cfg.t.Helper()
	for _, gate := range gates {
		cfg.until("a message at the gate", func() bool { return gate.Arrivals() > 0 })
	}
}

// timeout makes peer i start an election.
func (cfg *config) timeout(i int) {
	cfg.rafts[i].ballots.Add(cfg.n - 1)
	cfg.rafts[i].timeouts <- struct{}{}
}

// elect returns when peer i has won an election and processed all replies.
func (cfg *config) elect(i int) {
	cfg.t.Helper()
	cfg.timeout(i)
	cfg.until("a leader", func() bool {
		_, leads := cfg.rafts[i].GetState()
		return leads
	})
	cfg.rafts[i].ballots.Wait()
}

// submit gives the leader one command per letter.
func (cfg *config) submit(leader int, letters string) {
	cfg.t.Helper()
	for _, letter := range letters {
		if _, _, ok := cfg.rafts[leader].Start(string(letter)); !ok {
			cfg.t.Fatalf("peer %d is not the leader", leader)
		}
	}
}

// expect waits until every connected peer has applied exactly these letters.
func (cfg *config) expect(letters string) {
	cfg.t.Helper()
	for i, up := range cfg.connected {
		if up {
			cfg.until(fmt.Sprintf("peer %d to apply %q", i, letters), func() bool { return cfg.applied[i].Load() == letters })
		}
	}
}
