//go:build peerscope

package a

import (
	"os"
	"path/filepath"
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

// inPool returns a function that calls save in a goroutine of no node.
func inPool(t *testing.T, save func(path, text string)) func(path, text string) {
	jobs := make(chan func())
	t.Cleanup(func() { close(jobs) })
	go func() {
		for job := range jobs {
			job()
		}
	}()
	return func(path, text string) {
		done := make(chan bool, 1)
		jobs <- func() {
			save(path, text)
			done <- true
		}
		<-done
	}
}

func TestWritesInPool(t *testing.T) { nodes.Scenario(t, system(inPool(t, Save), func(*nodes.Node) {})) }

func TestStraysInPool(t *testing.T) {
	save := inPool(t, Save)
	nodes.Scenario(t, killed(func(*nodes.Node) { save("stray", "") }))
}

func TestCallsBackInPool(t *testing.T) {
	save := inPool(t, SaveAfterCallback)
	nodes.Scenario(t, killed(func(*nodes.Node) { save("stray", "") }))
}

func TestKeepsItsPath(t *testing.T) {
	var paths []string
	nodes.Scenario(t, killed(func(n *nodes.Node) {
		Save(n.Dir+"/manifest", n.Dir)
		paths = append(paths, n.Dir)
		require(n.Dir == paths[0], "the node has moved")
	}))
	require(len(paths) > 1, "the node has not restarted")
}

// TestClimbsInC would otherwise leave the temporary directory.
func TestClimbsInC(t *testing.T) {
	nodes.Scenario(t, killed(func(*nodes.Node) { Save("../../../../../stray", "") }))
}

func TestVisitsOtherNode(t *testing.T) {
	s := killed(func(n *nodes.Node) {
		path, _ := filepath.Rel(n.Dir, n.All[1-n.ID].Dir)
		os.WriteFile(path+"/visit", nil, 0o600)
	})
	s.Nodes = 2
	nodes.Scenario(t, s)
}

func TestSyncsInC(t *testing.T) {
	save := func(path, text string) {
		file, _ := os.Create(path)
		defer file.Close()
		file.WriteString(text)
		require(Sync(file.Fd()), "fsync has failed")
	}
	nodes.Scenario(t, system(save, func(*nodes.Node) {}))
}

// TestWithoutInotify has no descriptor left with which to watch its new directory.
func TestWithoutInotify(t *testing.T) {
	s := system(Save, func(*nodes.Node) {
		var usual syscall.Rlimit
		syscall.Getrlimit(syscall.RLIMIT_NOFILE, &usual)
		syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Max: usual.Max})
		Compute()
		syscall.Setrlimit(syscall.RLIMIT_NOFILE, &usual)
	})
	nodes.Scenario(t, s)
}

func TestLocksByPath(t *testing.T) {
	var paths []string
	nodes.Scenario(t, killed(func(n *nodes.Node) {
		paths = append(paths, n.Dir+"/lock")
		require(LockPath(n.Dir+"/lock"), "the lock has survived")
		for _, path := range paths {
			_, err := os.Stat(path)
			require(err == nil, "an earlier path no longer works")
		}
	}))
	require(len(paths) > 1, "the node has not restarted")
}

func TestComparesItsPath(t *testing.T) {
	var paths []string
	nodes.Scenario(t, killed(func(n *nodes.Node) {
		LockPath(n.Dir + "/lock")
		paths = append(paths, n.Dir)
		require(n.Dir == paths[0], "the node has moved")
	}))
}

func TestFailsAfterCInPool(t *testing.T) {
	compute := inPool(t, func(_, _ string) { Compute() })
	nodes.Scenario(t, killed(func(*nodes.Node) {
		compute("", "")
		require(false, "a file is missing")
	}))
}

// TestCannotCopyLock allows no file of the size of the locked one, once that exists.
func TestCannotCopyLock(t *testing.T) {
	const size = 1 << 36
	nodes.Scenario(t, killed(func(n *nodes.Node) {
		Lock(n.Dir + "/lock")
		os.Truncate(n.Dir+"/lock", size)
		syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: size / 2, Max: size / 2})
	}))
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
