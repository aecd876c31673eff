// Tracks which goroutines, variables and resources belong to a simulated process. The 2026 lab's tester starts each peer
// as a child process, called a daemon, and so does a scenario with each node. A simulation runs them inside the test's.

package rt

import (
	"fmt"
	"os"
	"runtime"
	"time"
)

// daemon is a simulated child process. Goroutines and timer callbacks belong to the daemon that started them.
// Only one goroutine runs at a time in a simulation, so this state needs no lock.
type daemon struct {
	killed    bool // The scheduler reads this, and never runs the daemon's goroutines again.
	status    error
	variables table[interface{}] // Its package-level variables, by the address of the test's.
	resources []resource
	exited    waitList
	peer      *labPeer

	// Goroutines that act for no Raft have the first scope, which names the peer once it has started.
	scope, controlScope *Scope

	isNode bool // Of a scenario. Its clients have such a process too.
	test   *TestRun
	server *labServer // The node in the cluster of a recognized Raft.
}

// resource is what a daemon's end closes.
type resource interface{ release() }

type runningTicker struct{ *time.Ticker }

func (t runningTicker) release() { t.Stop() }

// keep does nothing for the test's own process, which is nil.
func (d *daemon) keep(r resource) {
	if d != nil {
		d.resources = push(d.resources, r)
	}
}

func inDaemon(g *G) bool { return g.daemon != nil || daemonTest != "" }

// hasDaemons is set in the tests of the 2026 lab.
var hasDaemons bool

// Own returns the running process's instance of a package-level variable.
func Own[T any](variable *T) *T {
	d := runningNode()
	if d == nil && hasDaemons {
		d = Current().daemon
	}
	if d == nil {
		return variable
	}
	key := addressKey(dataWord(variable))
	own, ok := d.variables.get(key).(*T)
	if !ok {
		own = new(T)
		d.variables.put(key, own)
	}
	return own
}

// ShareOnPanic is deferred by the initializer of a variable. One that registers with a dependency cannot run twice.
func ShareOnPanic[T any](variable *T) {
	if recover() != nil {
		*Own(variable) = *variable
	}
}

// adopt makes all later events of the daemon those of a peer, so that its stop also explains their unfinished waits.
func (d *daemon) adopt(p *labPeer) {
	if d != nil && d.peer == nil {
		d.peer, *d.scope = p, *NewScope(p.scope.Test, p.scope.Cluster, p.scope.Peer, p.scope.Inc)
	}
}

// end stops the daemon's goroutines where they are, and closes its sockets. If the caller is one of them, it does not return.
func (d *daemon) end(how string, status error) {
	g := Current()
	if !d.killed {
		d.killed, d.status = true, status
		labMu.Lock()
		if d.peer != nil && !d.peer.stopped {
			d.peer.server.stopAs(g, how)
		}
		labMu.Unlock()
		for len(d.resources) > 0 {
			pop(&d.resources).release()
		}
		d.variables = table[interface{}]{}
		d.exited.wake()
	}
	if g.daemon == d {
		select {}
	}
}

func (d *daemon) exit(code int) {
	if code == 0 {
		d.end("returned", nil)
	}
	d.end("crashed", fmt.Errorf("exit status %d", code))
}

// crash prints a panic as the Go runtime does.
func (d *daemon) crash(message string) {
	stack := make([]byte, 1<<16)
	fmt.Fprintf(os.Stderr, "panic: %s\n\n%s", message, stack[:runtime.Stack(stack, false)])
	d.exit(2)
}

// waitList is a condition variable that the race detector does not see.
type waitList struct{ waiters []chan struct{} }

func (l *waitList) wait() {
	woken := make(chan struct{}, 1)
	l.waiters = push(l.waiters, woken)
	raceDisable()
	<-woken
	raceEnable()
}

func (l *waitList) wake() {
	raceDisable()
	for len(l.waiters) > 0 {
		pop(&l.waiters) <- struct{}{}
	}
	raceEnable()
}
