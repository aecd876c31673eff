//go:build peerscope

package a

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"syscall"
	"testing"
	"time"

	"peerscope/nodes"
)

// run calls the function at each start. The data survives everything.
func run(t *testing.T, start func(n *nodes.Node)) {
	var data sync.Map
	nodes.Scenario(t, nodes.System{
		Nodes: 2,
		Start: start,
		Put:   func(_ *nodes.Node, key, value string) error { data.Store(key, value); return nil },
		Get: func(_ *nodes.Node, key string) (string, error) {
			value, _ := data.Load(key)
			text, _ := value.(string)
			return text, nil
		},
	})
}

func TestLinkedValues(t *testing.T) {
	run(t, func(*nodes.Node) {
		if got := Settings(); got != "version 1.2, east!, 7" {
			t.Error(got)
		}
	})
}

func TestLevelOfSlog(t *testing.T) {
	run(t, func(n *nodes.Node) {
		lowers := n.ID == 0 && n.Restarts == 0
		if lowers {
			slog.SetLogLoggerLevel(slog.LevelDebug)
		}
		time.Sleep(10 * time.Millisecond)
		if slog.Default().Enabled(context.Background(), slog.LevelDebug) != lowers {
			t.Errorf("node %d has a wrong level after %d restarts", n.ID, n.Restarts)
		}
	})
}

// probe asks in several ways whether a process exists, which is no child of the caller. It sends no signal.
func probe(t *testing.T, pid int, exists bool) {
	check := func(call string, got, ifAlive, ifGone error) {
		want := ifGone
		if exists {
			want = ifAlive
		}
		if !errors.Is(got, want) {
			t.Errorf("%s of %d gives %v; expected %v", call, pid, got, want)
		}
	}
	check("kill", syscall.Kill(pid, 0), nil, syscall.ESRCH)
	check("tgkill", syscall.Tgkill(pid, pid, 0), nil, syscall.ESRCH)
	process, _ := os.FindProcess(pid)
	check("Signal", process.Signal(syscall.Signal(0)), nil, os.ErrProcessDone)
	_, err := process.Wait()
	check("Wait", err, syscall.ECHILD, syscall.ECHILD)
	_, err = syscall.Getpgid(pid)
	check("getpgid", err, nil, syscall.ESRCH)
	_, err = syscall.Getpriority(syscall.PRIO_PROCESS, pid)
	check("getpriority", err, nil, syscall.ESRCH)
	_, err = os.Stat(fmt.Sprint("/proc/", pid))
	check("stat", err, nil, syscall.ENOENT)
	_, err = os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	check("open", err, nil, syscall.ENOENT)
	_, err = os.Readlink(fmt.Sprintf("/proc/%d/exe", pid))
	check("readlink", err, nil, syscall.ENOENT)
}

func TestPids(t *testing.T) {
	// The kernel gives the same answers for the test itself.
	probe(t, os.Getpid(), true)
	var mu sync.Mutex
	var pids []int
	run(t, func(n *nodes.Node) {
		mu.Lock()
		defer mu.Unlock()
		pids = append(pids, os.Getpid())
		for start, pid := range pids {
			probe(t, pid, start/len(n.All) == n.Restarts)
		}
	})
	if len(pids) != 4 {
		t.Errorf("the starts have the ids %v", pids)
	}
	probe(t, pids[3], false)
}

// TestSignal sends a signal that has no effect even if it arrives.
func TestSignal(t *testing.T) {
	run(t, func(*nodes.Node) { syscall.Tgkill(os.Getpid(), os.Getpid(), syscall.SIGWINCH) })
}

func TestSharedPid(t *testing.T) {
	shared := os.Getpid()
	run(t, func(*nodes.Node) { syscall.Kill(shared, 0) })
}
