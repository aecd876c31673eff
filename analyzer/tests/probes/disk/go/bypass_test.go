//go:build peerscope

// The calls on files that only Go has, or that bypass package syscall.

package a

import (
	"os"
	"syscall"
	"testing"
	"time"

	"example.com/bypass/engine"
	"example.com/bypass/unix"
	"peerscope/nodes"
)

func TestCHasTheWorkingDirectoryOfItsNode(t *testing.T) {
	runScenario(t, func(n *nodes.Node) {
		time.Sleep(time.Millisecond) // The test runs meanwhile.
		if directory := engine.WorkingDirectory(); directory != n.Dir {
			t.Errorf("C works in %s, and not in %s", directory, n.Dir)
		}
	})
	must(os.Stat("bypass_test.go"))
}

func TestUnixSyncIsSeenAndSendfileIsAWrite(t *testing.T) {
	remains := ""
	runScenario(t, func(n *nodes.Node) {
		if n.Restarts > 0 {
			remains = string(must(os.ReadFile("a")))
			return
		}
		file := must(os.Create("a"))
		defer file.Close()
		must(file.WriteString("kept"))
		unix.Sync()
		source := must(os.Open("a"))
		defer source.Close()
		must(syscall.Sendfile(int(file.Fd()), int(source.Fd()), nil, 2))
	})
	if remains != "kept" {
		t.Errorf("the file has %q", remains)
	}
}
