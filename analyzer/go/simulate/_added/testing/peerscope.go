package testing

import (
	"os"
	"runtime"
	"strings"
)

// A simulated `go test` gets its timeout negated, which turns off the go command's watchdog. See rewrite/watchdog.go.
func init() {
	for i, arg := range os.Args {
		if timeout, isNegated := strings.CutPrefix(arg, "-test.timeout=-"); isNegated {
			os.Args[i] = "-test.timeout=" + timeout
		}
	}
}

var simHasParallelTest bool

// simParallel is called by t.Parallel. A single parallel test at the top level has nothing to run beside.
//
//go:norace
func simParallel(level int) {
	if level > 1 || simHasParallelTest {
		runtime.PeerscopeNoteParallel()
	}
	simHasParallelTest = true
}
