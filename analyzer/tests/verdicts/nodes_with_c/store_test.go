//go:build peerscope

package a

import (
	"os"
	"runtime"
	"syscall"
	"testing"
	"time"

	"peerscope/nodes"
)

func require(holds bool, otherwise string) {
	if !holds {
		panic(otherwise)
	}
}

// system keeps its files in a directory that Go creates after the first call of C, and never syncs.
func system(save func(path, text string), onStart func(n *nodes.Node)) nodes.System {
	return nodes.System{
		Nodes:     1,
		InProcess: true,
		Start: func(n *nodes.Node) {
			require(Compute(), "a variable of C has changed")
			os.Mkdir(n.Dir+"/values", 0o700)
			n.State = true
			onStart(n)
		},
		Put: func(n *nodes.Node, key, value string) error {
			save(n.Dir+"/values/"+key, value)
			return nil
		},
		Get: func(n *nodes.Node, key string) (string, error) {
			value, _ := os.ReadFile(n.Dir + "/values/" + key)
			return string(value), nil
		},
	}
}

func killed(onStart func(n *nodes.Node)) nodes.System {
	s := system(Save, onStart)
	s.Without = []nodes.Fault{nodes.PowerLoss}
	return s
}

func TestWritesInC(t *testing.T) { nodes.Scenario(t, system(Save, func(*nodes.Node) {})) }

func TestComputesInC(t *testing.T) {
	save := func(path, text string) {
		Compute()
		os.WriteFile(path, []byte(text), 0o600)
		Compute()
	}
	nodes.Scenario(t, system(save, func(*nodes.Node) {}))
}

func TestLocksInC(t *testing.T) {
	const hole = 1 << 36
	nodes.Scenario(t, killed(func(n *nodes.Node) {
		path := n.Dir + "/lock"
		require(Lock(path), "the lock has survived")
		require(Lock(os.TempDir()+"/lock"), "the lock in the temporary directory has survived")
		file, _ := os.OpenFile(path, os.O_RDWR, 0)
		if n.Restarts == 0 {
			file.WriteAt([]byte("end"), hole)
			os.Link(path, n.Dir+"/link")
			database := new([64]byte)
			runtime.SetFinalizer(database, func(*[64]byte) { panic("a finalizer has outlived its node") })
			n.State = database
			return
		}
		end := make([]byte, 3)
		file.ReadAt(end, hole)
		require(string(end) == "end", "the contents have changed")
		one, _ := file.Stat()
		other, _ := os.Stat(n.Dir + "/link")
		require(os.SameFile(one, other), "the link is broken")
		time.Sleep(time.Second)
		runtime.GC()
	}))
}

// TestLocksInGo remembers its locks by inode, as SQLite does if it is translated to Go.
func TestLocksInGo(t *testing.T) {
	locked := map[uint64]bool{}
	s := killed(func(n *nodes.Node) {
		file, _ := syscall.Open("lock", syscall.O_RDWR|syscall.O_CREAT, 0o600)
		var status syscall.Stat_t
		syscall.Fstat(file, &status)
		require(!locked[status.Ino], "the lock has survived")
		require(syscall.FcntlFlock(uintptr(file), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_WRLCK}) == nil, "fcntl has failed")
		locked[status.Ino] = true
	})
	s.Put = func(n *nodes.Node, key, value string) error {
		return os.WriteFile(n.Dir+"/values/"+key, []byte(value), 0o600)
	}
	nodes.Scenario(t, s)
}

// TestFinalizer removes a node's file once the scenario has ended. The package has a file of that name too.
func TestFinalizer(t *testing.T) {
	nodes.Scenario(t, killed(func(*nodes.Node) {
		runtime.SetFinalizer(new([64]byte), func(*[64]byte) { os.Remove("fuse.toml") })
	}))
	runtime.GC()
	time.Sleep(time.Second)
}

func TestStaticInC(t *testing.T) {
	nodes.Scenario(t, killed(func(*nodes.Node) { require(IsFirstUse(), "already open") }))
}

func TestSleepsInC(t *testing.T) { nodes.Scenario(t, killed(func(*nodes.Node) { Sleep() })) }
