//go:build peerscope

// The systems of ../../../verdicts/faults.rs. ../rust/lib.rs has the same ones.
package probes

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"peerscope/nodes"
)

var (
	mu   sync.Mutex
	data = map[string]string{}
	seen []string
)

func see(format string, args ...any) {
	mu.Lock()
	defer mu.Unlock()
	seen = append(seen, fmt.Sprintf(format, args...))
}

// run writes what the nodes have seen to seen.txt.
func run(t *testing.T, system nodes.System) {
	nodes.Scenario(t, system)
	mu.Lock()
	defer mu.Unlock()
	slices.Sort(seen)
	if err := os.WriteFile("seen.txt", []byte(strings.Join(slices.Compact(seen), ", ")), 0o600); err != nil {
		t.Fatal(err)
	}
}

// system has data that survives everything. Node 0 acknowledges all writes, so the steps count from it.
func system(start func(n *nodes.Node)) nodes.System {
	return nodes.System{
		Start: start,
		Put: func(n *nodes.Node, key, value string) error {
			if n.ID != 0 {
				return errors.New("not node 0")
			}
			mu.Lock()
			defer mu.Unlock()
			data[key] = value
			return nil
		},
		Get: func(n *nodes.Node, key string) (string, error) {
			mu.Lock()
			defer mu.Unlock()
			return data[key], nil
		},
	}
}

func TestSleeper(t *testing.T) {
	run(t, system(func(n *nodes.Node) {
		for {
			since := time.Now()
			time.Sleep(10 * time.Millisecond)
			if gap := time.Since(since); gap > 100*time.Millisecond {
				see("node %d misses %d00 ms", n.ID, gap.Round(100*time.Millisecond).Milliseconds()/100)
			}
		}
	}))
}

// appendUntilError appends four bytes to a file of node 0 again and again.
func appendUntilError(n *nodes.Node) error {
	if n.ID != 0 {
		return nil
	}
	if n.Restarts > 0 {
		see("a restart")
		return nil
	}
	file, err := os.OpenFile("log", os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	synced := 0
	for err == nil {
		time.Sleep(200 * time.Millisecond)
		if _, err = file.WriteString("abcd"); err == nil {
			err = file.Sync()
		}
		if err == nil {
			synced += 4
		}
	}
	var number syscall.Errno
	errors.As(err, &number)
	text, _ := os.ReadFile("log")
	written := strings.TrimRight(string(text), "\x00")
	see("error %d leaves %d bytes of %d", number, len(written)-synced, len(text)-synced)
	return err
}

func TestGivesUp(t *testing.T) { run(t, system(func(n *nodes.Node) { appendUntilError(n) })) }

func TestPanics(t *testing.T) {
	run(t, system(func(n *nodes.Node) {
		if err := appendUntilError(n); err != nil {
			panic(err)
		}
	}))
}

func TestExits(t *testing.T) {
	run(t, system(func(n *nodes.Node) {
		if appendUntilError(n) != nil {
			os.Exit(1)
		}
	}))
}

func TestLibraryExits(t *testing.T) {
	run(t, system(func(n *nodes.Node) {
		if appendUntilError(n) != nil {
			flag.NewFlagSet("node", flag.ExitOnError).Parse([]string{"-unknown"})
		}
	}))
}

func TestFatal(t *testing.T) {
	run(t, system(func(n *nodes.Node) {
		if err := appendUntilError(n); err != nil {
			t.Fatal(err)
		}
	}))
}

func TestTwoDescriptors(t *testing.T) {
	run(t, system(func(n *nodes.Node) {
		other, _ := os.OpenFile("log", os.O_CREATE|os.O_WRONLY, 0o600)
		if appendUntilError(n) != nil {
			see("other syncs fail: %t %t", other.Sync() != nil, other.Sync() != nil)
		}
	}))
}

// TestLaterDescriptors has a duplicate of an older descriptor, one that gets the number of another, and a new one.
func TestLaterDescriptors(t *testing.T) {
	run(t, system(func(n *nodes.Node) {
		open := func() int {
			descriptor, _ := syscall.Open("log", syscall.O_CREAT|syscall.O_WRONLY, 0o600)
			return descriptor
		}
		older, reused := open(), open()
		if appendUntilError(n) == nil {
			return
		}
		duplicate, _ := syscall.Dup(older)
		syscall.Dup3(open(), reused, 0)
		fails := func(descriptor int) bool { return syscall.Fsync(descriptor) != nil }
		see("new %t, reused %t, duplicate %t, its original %t", fails(open()), fails(reused), fails(duplicate), fails(older))
	}))
}

func TestAllocates(t *testing.T) {
	run(t, system(func(n *nodes.Node) {
		file, err := os.Create("log")
		for file.Truncate(100); err == nil; time.Sleep(200 * time.Millisecond) {
			_, err = file.WriteAt([]byte("abcd"), 0)
		}
		see("an error")
	}))
}

func keepFile(n *nodes.Node) {
	if _, err := os.Stat("file"); n.Restarts > 0 {
		see("node %d has its file: %t", n.ID, err == nil)
	}
	os.WriteFile("file", nil, 0o600)
}

func TestNeedsDisk(t *testing.T) { run(t, system(keepFile)) }

func TestSurvivesEmptyDisk(t *testing.T) {
	s := system(keepFile)
	s.SurvivesEmptyDisk = true
	run(t, s)
}

// TestLazy has nodes that catch up only with the next write.
func TestLazy(t *testing.T) {
	var index atomic.Uint64
	s := system(func(*nodes.Node) {})
	put := s.Put
	s.Put = func(n *nodes.Node, key, value string) error {
		last := index.Add(1)
		n.All[0].Applied(last, "put")
		n.All[1].Applied(last-1, "put")
		n.All[2].Applied(last, "put")
		return put(n, key, value)
	}
	run(t, s)
}

// TestDurable applies nothing after a restart, and node 0 has a snapshot that ends after the last command.
func TestDurable(t *testing.T) {
	s := system(func(*nodes.Node) {})
	put := s.Put
	s.Put = func(n *nodes.Node, key, value string) error {
		for _, node := range n.All {
			node.Applied(1, "put")
		}
		n.All[0].Applied(2, "")
		return put(n, key, value)
	}
	run(t, s)
}

func TestRemovalLosesAll(t *testing.T) {
	s := system(func(*nodes.Node) {})
	s.Admin = func(n *nodes.Node) {
		n.SetMember(false)
		mu.Lock()
		defer mu.Unlock()
		delete(data, "k1")
	}
	run(t, s)
}

func TestOperations(t *testing.T) {
	s := system(func(*nodes.Node) {})
	s.Operations = []nodes.Operation{
		{Name: "look", Weight: 3, Run: func(n *nodes.Node, random *nodes.Random) error {
			see("look at node %d: %t", n.ID, random.Intn(1<<30) != random.Intn(1<<30))
			return errors.New("no failure")
		}},
		{Name: "check", Run: func(n *nodes.Node, _ *nodes.Random) error {
			n.Fail("node %d is wrong", n.ID) // the check
			return nil
		}},
	}
	run(t, s)
}

func TestInProcess(t *testing.T) {
	s := system(func(n *nodes.Node) { n.State = true })
	s.InProcess = true
	s.Operations = []nodes.Operation{{Name: "look", Run: func(*nodes.Node, *nodes.Random) error {
		see("it runs")
		return nil
	}}}
	run(t, s)
}

func register(deletes, compares bool) nodes.System {
	s := system(func(*nodes.Node) {})
	s.Delete = func(_ *nodes.Node, key string) error {
		mu.Lock()
		defer mu.Unlock()
		if deletes {
			delete(data, key)
		}
		return nil
	}
	s.CompareAndSet = func(_ *nodes.Node, key, expected, value string) (bool, error) {
		mu.Lock()
		current := data[key]
		mu.Unlock()
		time.Sleep(100 * time.Millisecond)
		mu.Lock()
		defer mu.Unlock()
		if compares {
			current = data[key]
		}
		if current == expected {
			data[key] = value
		}
		return current == expected, nil
	}
	return s
}

func TestRightRegister(t *testing.T) { run(t, register(true, true)) }

func TestBrokenDelete(t *testing.T) {
	s := register(true, true)
	s.Delete = func(*nodes.Node, string) error { return errors.New("unsupported") }
	run(t, s)
}

func TestStaleRegister(t *testing.T) {
	s := register(true, true)
	s.StaleReads = true
	run(t, s)
}

func TestLostDelete(t *testing.T) { run(t, register(false, true)) }

func TestEarlyComparison(t *testing.T) { run(t, register(true, false)) }
