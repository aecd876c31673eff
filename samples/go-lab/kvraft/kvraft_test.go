package kvraft

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"golab/labrpc"
	"golab/raft"
	tester "golab/tester1"
)

const replicas = 3

// config is the tester. Its sleeps assume simulated time.
type config struct {
	t       *testing.T
	net     *labrpc.Network
	servers [replicas]*KVServer
	disks   [replicas]*tester.Persister
	clerks  int
}

func makeConfig(t *testing.T) *config {
	makeRaft = raft.MakeScripted
	cfg := &config{t: t, net: labrpc.MakeNetwork()}
	for i := range cfg.servers {
		cfg.disks[i] = tester.MakePersister()
		cfg.start(i)
	}
	t.Cleanup(func() {
		cfg.net.Cleanup()
		for _, kv := range cfg.servers {
			kv.rf.Kill()
		}
	})
	cfg.servers[0].rf.Campaign()
	return cfg
}

func endname(from interface{}, to int) string { return fmt.Sprint(from, "->", to) }

func (cfg *config) ends(from interface{}) (ends []*labrpc.ClientEnd) {
	for to := range cfg.servers {
		ends = append(ends, cfg.net.MakeEnd(endname(from, to)))
		cfg.net.Connect(endname(from, to), to)
		cfg.net.Enable(endname(from, to), true)
	}
	return ends
}

func (cfg *config) start(i int) {
	cfg.servers[i] = StartKVServer(cfg.ends(i), i, cfg.disks[i])
	server := labrpc.MakeServer()
	server.AddService(labrpc.MakeService(cfg.servers[i]))
	server.AddService(labrpc.MakeService(cfg.servers[i].rf))
	cfg.net.AddServer(i, server)
}

func (cfg *config) restart(i int) {
	cfg.net.DeleteServer(i)
	cfg.servers[i].rf.Kill()
	cfg.disks[i] = cfg.disks[i].Copy()
	cfg.start(i)
}

func (cfg *config) link(i int, connected bool) {
	for other := range cfg.servers {
		cfg.net.Enable(endname(i, other), connected)
		cfg.net.Enable(endname(other, i), connected)
	}
}

func (cfg *config) clerk() *Clerk {
	cfg.clerks++
	id := 100 * cfg.clerks
	return &Clerk{servers: cfg.ends(id), id: id}
}

// loseReply runs a call whose first reply is lost. Meanwhile runs before the clerk retries.
func (cfg *config) loseReply(ck *Clerk, call, meanwhile func()) {
	end, done := endname(ck.id, 0), make(chan struct{})
	gate := cfg.net.Hold(end, "KVServer.Command", labrpc.Reply)
	go func() { call(); close(done) }()
	settle()
	meanwhile()
	cfg.net.Enable(end, false)
	gate.Open()
	settle()
	cfg.net.Enable(end, true)
	<-done
}

func settle() { time.Sleep(200 * time.Millisecond) }

func (cfg *config) expect(ck *Clerk, key, want string) {
	cfg.t.Helper()
	if got := ck.Get(key); got != want {
		cfg.t.Fatalf("Get(%s) returned %q instead of %q", key, got, want)
	}
}

func TestBasic(t *testing.T) {
	cfg := makeConfig(t)
	ck := cfg.clerk()
	ck.Put("k", "a")
	ck.Put("k", "b")
	ck.Append("k", "c")
	cfg.expect(ck, "k", "bc")
}

func TestRetry(t *testing.T) {
	cfg := makeConfig(t)
	ck, err := cfg.clerk(), Err("")
	cfg.loseReply(ck, func() { err = ck.Put("k", "a") }, func() {})
	if err != "OK" {
		t.Fatalf("Put returned %s", err)
	}
	cfg.loseReply(ck, func() { ck.Append("k", "b") }, func() {})
	cfg.expect(ck, "k", "ab")
}

func TestLeaderChange(t *testing.T) {
	cfg := makeConfig(t)
	first, second, done := cfg.clerk(), cfg.clerk(), make(chan struct{})
	cfg.link(0, false)
	go func() { first.Put("k", "a"); close(done) }()
	settle()
	cfg.servers[1].rf.Campaign()
	second.leader = 1
	second.Put("other", "b")
	cfg.link(0, true)
	<-done
	cfg.expect(second, "k", "a")
}

func TestRestart(t *testing.T) {
	cfg := makeConfig(t)
	ck := cfg.clerk()
	for i := 1; i < snapshotInterval; i++ {
		ck.Put("k", fmt.Sprint("v", i))
	}
	cfg.loseReply(ck, func() { ck.Append("k", "x") }, func() {
		cfg.restart(0)
		cfg.servers[0].rf.Campaign()
	})
	cfg.expect(ck, "k", "v4x")
}

func TestReplicasAgree(t *testing.T) {
	cfg := makeConfig(t)
	ck := cfg.clerk()
	for _, key := range "abcdefgh" {
		ck.Put(string(key), "v")
	}
	settle()
	for _, kv := range cfg.servers {
		kv.mu.Lock()
		defer kv.mu.Unlock()
		if !reflect.DeepEqual(kv.keys, cfg.servers[0].keys) {
			t.Fatalf("the replicas list %v and %v", kv.keys, cfg.servers[0].keys)
		}
	}
}

func TestSnapshotSize(t *testing.T) {
	cfg := makeConfig(t)
	ck := cfg.clerk()
	for i := 0; i < 30; i++ {
		ck.Put("k", fmt.Sprint("value ", i))
	}
	if size := len(cfg.disks[0].ReadSnapshot()); size > 200 {
		t.Fatalf("snapshot too large (%d bytes)", size)
	}
}
