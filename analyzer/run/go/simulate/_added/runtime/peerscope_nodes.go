// Tracks which node of a scenario a goroutine belongs to. Its descendants, timers and sockets belong to the same one.

package runtime

import "unsafe"

// PeerscopeNode is a simulated machine, from one start to the next crash.
type PeerscopeNode struct {
	Killed    *bool
	Tag       any                // For the recorder.
	Pid       int                // Made up, or 0 for the clients.
	Directory int                // A descriptor of its working directory, or 0 for that of the test.
	Disk      string             // The path of the directory that has its files, or "".
	HasSynced bool               // It has called unix.Sync, and the model of its disk does not know that yet.
	HasLocked bool               // It has taken a POSIX lock with fcntl.
	values    [16]unsafe.Pointer // See simVariables.

	isPaused bool
	held     guintptr // The goroutines whose turn has come during the pause, linked by their left.
}

// Pause denies the node's goroutines their turns until Resume. Its timers still fire.
func (n *PeerscopeNode) Pause() { n.isPaused = true }

func (n *PeerscopeNode) IsPaused() bool { return n.isPaused }

func (n *PeerscopeNode) hold(gp *g) { gp.sim.left, n.held = n.held, gp.guintptr() }

// Resume lets those goroutines continue, in a random order.
func (n *PeerscopeNode) Resume() {
	mp := acquirem() // The collector must not see half a heap.
	n.isPaused = false
	for n.held != 0 {
		gp := n.held.ptr()
		n.held, gp.sim.left = gp.sim.left, 0
		gp.sim.due = faketime + simDelay(gp)
		sim.tests[gp.sim.test].runnable++
		sim.due = simMerge(sim.due, gp.guintptr())
	}
	releasem(mp)
}

// PeerscopeOwnNode returns the caller's node, or nil.
//
//go:nosplit
func PeerscopeOwnNode() *PeerscopeNode { return getg().sim.node }

// Join makes the caller a goroutine of the node. If that has ended or is paused, the caller loses its turn.
func (n *PeerscopeNode) Join() {
	PeerscopeSetNode(n)
	getg().sim.killed = n.Killed
	if *n.Killed || n.isPaused {
		simYield()
	}
}

// PeerscopeOnExit is set by a scenario. Each goroutine of a node calls it last.
var PeerscopeOnExit func()

func simLeaveNode() {
	if PeerscopeOwnNode() != nil {
		PeerscopeOnExit()
	}
}

// PeerscopeOnProcessExit is set by a scenario. It does not return if only the caller's node ends.
var PeerscopeOnProcessExit func()

// PeerscopeBeforeExit precedes Go's own hooks, whose lock a goroutine must not keep.
func PeerscopeBeforeExit() {
	if PeerscopeOwnNode() != nil {
		PeerscopeOnProcessExit()
	}
}

// PeerscopeSetNode lets the simulator act outside a node for a moment. The goroutine still ends with that node.
func PeerscopeSetNode(n *PeerscopeNode) {
	getg().sim.node = n
	simShowVariables(n)
	simEnterDirectory(n)
}

// PeerscopeFollow shows the race detector that the caller has seen all that a live goroutine has done so far.
func PeerscopeFollow(descriptor uint64) {
	if gp := guintptr(descriptor).ptr(); raceenabled {
		racereleasemergeg(gp, unsafe.Pointer(gp))
		raceacquire(unsafe.Pointer(gp))
	}
}

// CloseSockets does what the kernel does at the end of a process. The descriptors stay in use, because a goroutine of
// another node may have one, and must not reach a new socket through it.
func (n *PeerscopeNode) CloseSockets() {
	for _, s := range simSockets.open {
		if s != nil && s.Node == n && !s.isClosed {
			s.pd = nil
			s.release()
		}
	}
}
