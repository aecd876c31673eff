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
	values    [16]unsafe.Pointer // See simVariables.
}

// PeerscopeOwnNode returns the caller's node, or nil.
//
//go:nosplit
func PeerscopeOwnNode() *PeerscopeNode { return getg().sim.node }

// Join makes the caller a goroutine of the node.
func (n *PeerscopeNode) Join() {
	PeerscopeSetNode(n)
	getg().sim.killed = n.Killed
}

// PeerscopeOnExit is set by a scenario. Each goroutine of a node calls it last.
var PeerscopeOnExit func()

func simLeaveNode() {
	if PeerscopeOwnNode() != nil {
		PeerscopeOnExit()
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

// PeerscopeOnConnect is set by a scenario. It returns how long to wait for a link between two nodes, or 0.
var PeerscopeOnConnect func(from, to *PeerscopeNode) int64

// PeerscopeConnectDelay returns that time for a TCP connection to an address.
func PeerscopeConnectDelay(descriptor int, to PeerscopeAddress) int64 {
	s := PeerscopeSocketOf(uintptr(descriptor))
	if s == nil || s.Node == nil || s.IsDatagram {
		return 0
	}
	if to.isWildcard() {
		to = to.loopback()
	}
	if listener := s.find(to); listener != nil {
		return PeerscopeOnConnect(s.Node, listener.Node)
	}
	return 0
}

// CloseSockets does what the kernel does at the end of a process.
func (n *PeerscopeNode) CloseSockets() {
	for _, s := range simSockets.open {
		if s != nil && s.Node == n {
			s.pd = nil
			s.release()
		}
	}
}

// Break resets a connection at both ends, and drops what has not been read. It returns false if that had ended already.
func (s *PeerscopeSocket) Break() bool {
	if s.isClosed || s.Peer.isClosed || s.isAtEnd && s.cannotWrite {
		return false
	}
	for _, end := range [2]*PeerscopeSocket{s, s.Peer} {
		end.inbox, end.lastIn, end.queued = nil, nil, 0
		end.reset()
	}
	return true
}

// Hold hides from a socket all that the other end sends or does, for this many nanoseconds.
func (s *PeerscopeSocket) Hold(duration int64) { s.heldUntil = faketime + duration }

// HeldFor returns the rest of that time. It is negative once that has passed.
func (s *PeerscopeSocket) HeldFor() int64 { return s.heldUntil - faketime }

func (s *PeerscopeSocket) IsClosed() bool { return s.isClosed }
