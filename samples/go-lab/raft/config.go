// The tester: a cluster in this process or, with -daemon, in one process per
// peer. Methods that the labs' tester also has keep their names.

package raft

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"golab/labrpc"
	tester "golab/tester1"
)

// patience bounds the tester's waits. It is long so that load cannot fail a test.
const patience = time.Minute

var daemon = flag.String("daemon", "", "run each peer as a process of this `program`")

type config struct {
	t         *testing.T
	n         int
	net       *labrpc.Network
	servers   []*labrpc.Server
	kill      []func() // nil while a peer is down
	saved     []*tester.Persister
	connected []bool
	starts    []int
}

func make_config(t *testing.T, n int) *config {
	cfg := &config{
		t: t, n: n, net: labrpc.MakeNetwork(),
		servers: make([]*labrpc.Server, n), kill: make([]func(), n), saved: make([]*tester.Persister, n),
		connected: make([]bool, n), starts: make([]int, n),
	}
	for i := range cfg.servers {
		cfg.saved[i] = tester.MakePersister()
		cfg.StartServer(i)
		cfg.connect(i)
	}
	return cfg
}

func (cfg *config) begin(description string) { cfg.t.Log(description) }

func (cfg *config) cleanup() {
	cfg.net.Cleanup()
	for _, kill := range cfg.kill {
		if kill != nil {
			kill()
		}
	}
}

// endname differs between incarnations, so that a crashed peer stays disconnected.
func (cfg *config) endname(from, to int) string {
	return fmt.Sprintf("%d.%d->%d", from, cfg.starts[from], to)
}

// StartServer starts a peer that is not running, and leaves it disconnected.
func (cfg *config) StartServer(i int) {
	cfg.starts[i]++
	var names []string
	var ends []*labrpc.ClientEnd
	for to := 0; to < cfg.n; to++ {
		name := cfg.endname(i, to)
		names, ends = append(names, name), append(ends, cfg.net.MakeEnd(name))
		cfg.net.Connect(name, to)
	}
	cfg.servers[i] = labrpc.MakeServer()
	if *daemon == "" {
		services := NewRfsrv(ends, i, cfg.saved[i])
		for _, service := range services {
			cfg.servers[i].AddService(labrpc.MakeService(service))
		}
		cfg.kill[i] = services[0].(*Raft).Kill
	} else {
		process, err := tester.RunDaemon(*daemon, cfg.net, names, i, cfg.saved[i])
		if err != nil {
			cfg.t.Fatal(err)
		}
		cfg.servers[i].SetDispatch(process.Call)
		cfg.kill[i] = process.Kill
	}
	cfg.net.AddServer(i, cfg.servers[i])
}

// call invokes a method of peer i's rfsrv, even if the peer is disconnected.
func (cfg *config) call(i int, method, argument string) (status Status) {
	cfg.t.Helper()
	reply, ok := cfg.servers[i].Dispatch("", "rfsrv."+method, labrpc.Marshall(argument))
	if !ok {
		cfg.t.Fatalf("peer %d did not reply to %s", i, method)
	}
	labrpc.Unmarshall(reply, &status)
	return status
}

func (cfg *config) ShutdownServer(i int) {
	cfg.disconnect(i)
	cfg.net.DeleteServer(i)
	disk := cfg.call(i, "Checkpoint", "")
	cfg.kill[i]()
	cfg.kill[i], cfg.saved[i] = nil, tester.MakePersister()
	cfg.saved[i].Save(disk.Raftstate, disk.Snapshot)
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
func (cfg *config) timeout(i int) { cfg.call(i, "Timeout", "") }

// awaitVotes returns when peer i has processed the replies to all its vote requests.
func (cfg *config) awaitVotes(i int) { cfg.call(i, "AwaitVotes", "") }

func (cfg *config) applied(i int) string { return cfg.call(i, "Applied", "").Applied }

// elect returns when peer i has won an election and processed all replies.
func (cfg *config) elect(i int) {
	cfg.t.Helper()
	cfg.timeout(i)
	cfg.until("a leader", func() bool { return cfg.call(i, "GetState", "").Leads })
	cfg.awaitVotes(i)
}

// submit gives the leader one command per letter.
func (cfg *config) submit(leader int, letters string) {
	cfg.t.Helper()
	for _, letter := range letters {
		if !cfg.call(leader, "Start", string(letter)).Leads {
			cfg.t.Fatalf("peer %d is not the leader", leader)
		}
	}
}

// expect waits until every connected peer has applied exactly these letters.
func (cfg *config) expect(letters string) {
	cfg.t.Helper()
	for i, up := range cfg.connected {
		if up {
			cfg.until(fmt.Sprintf("peer %d to apply %q", i, letters), func() bool { return cfg.applied(i) == letters })
		}
	}
}
