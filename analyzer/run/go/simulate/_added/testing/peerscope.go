package testing

import (
	"os"
	"runtime"
	"strings"
	"time"
)

// A simulated `go test` gets its timeout negated, which turns off the go command's watchdog. See rewrite/timeouts.go.
func init() {
	for i, arg := range os.Args {
		if timeout, isNegated := strings.CutPrefix(arg, "-test.timeout=-"); isNegated {
			os.Args[i] = "-test.timeout=" + timeout
		}
	}
}

var simPostponed int64

// simPostponesAlarm is called when -timeout expires. It starts the timer again for the time that the simulator has
// added: to the steps of busy tests, and as pauses.
//
//go:norace
func simPostponesAlarm(m *M) bool {
	extra := runtime.PeerscopeExcused() - simPostponed
	if simPostponed += extra; extra > 0 {
		m.timer.Reset(time.Duration(extra))
	} else if runtime.PeerscopeOnTimeout != nil {
		runtime.PeerscopeOnTimeout()
	}
	return extra > 0
}

func simPostpone(deadline time.Time) time.Time {
	if deadline.IsZero() {
		return deadline
	}
	return deadline.Add(time.Duration(runtime.PeerscopeExcused()))
}

func simBeginRun(t *T) {
	if t.level == 2 {
		runtime.PeerscopeNameSubtest(&t.name)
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
	if level == 1 {
		runtime.PeerscopeAddParallel()
	}
	simHasParallelTest = true
}

// simResumeParallel is called when t.Parallel returns.
func simResumeParallel(level int) {
	if level == 1 {
		runtime.PeerscopeResumeParallel()
	}
}

// simWithScenario adds a test that executes a scenario, but only if the command names it.
func simWithScenario(tests []InternalTest) []InternalTest {
	add := func(name string, run func(any)) {
		if run != nil && strings.Contains(strings.Join(os.Args, " "), name) {
			tests = append(tests, InternalTest{name, func(t *T) { run(t) }})
		}
	}
	add("TestPeerscopeScenario", runtime.PeerscopeScenario)
	add("TestPeerscopeRaftScenario", runtime.PeerscopeRaftScenario)
	return tests
}
