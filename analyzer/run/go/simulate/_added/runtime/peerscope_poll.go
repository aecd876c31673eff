// Connects simulated sockets to Go's network poller, which then parks goroutines and keeps deadlines as usual.

package runtime

// A goroutine that waits for a socket runs again after this many nanoseconds, and up to five times as many.
const simSocketLatency = 10_000

// simRealPolled counts the real descriptors in the poller, such as pipes. Without any, no goroutine waits for the kernel.
var simRealPolled int

// PeerscopeWatchesFiles is set once the program uses inotify. The kernel queues each event within the call that causes
// it, so such a descriptor behaves like a pipe.
var PeerscopeWatchesFiles bool

func simPollOpen(fd uintptr, pd *pollDesc) (errno int) {
	if s := PeerscopeSocketOf(fd); s != nil {
		s.pd = pd
	} else if errno = int(netpollopen(fd, pd)); errno == 0 {
		simRealPolled++
	}
	return errno
}

func simPollClose(fd uintptr) {
	if s := PeerscopeSocketOf(fd); s != nil {
		s.pd = nil
	} else {
		netpollclose(fd)
		simRealPolled--
	}
}

func simPollWait(pd *pollDesc, mode int) int {
	s := PeerscopeSocketOf(pd.fd)
	if s == nil {
		return pollWaitUnobserved(pd, mode)
	}
	if mode == 'r' {
		s.report(PeerscopeWaitsToRead)
	} else {
		s.report(PeerscopeWaitsToWrite)
	}
	result := pollWaitUnobserved(pd, mode)
	if result == pollErrTimeout {
		s.report(PeerscopeTimedOut)
	} else {
		s.report(PeerscopeWoke)
	}
	return result
}

// wake lets the goroutine that waits to read ('r') or to write ('w') try again.
func (s *PeerscopeSocket) wake(mode int32) {
	if s.pd == nil {
		return
	}
	var delta int32
	if gp := netpollunblock(s.pd, mode, true, &delta); gp != nil {
		gp.sim.due = faketime + simSocketLatency + int64(simDraw(&gp.sim.steps)%(4*simSocketLatency))
		goready(gp, 0)
	}
	netpollAdjustWaiters(delta)
}

// Wake is called when a late packet is due, or a hold ends.
func (s *PeerscopeSocket) Wake() {
	s.catchUp()
	s.wake('r')
	if s.Peer != nil && s.Peer.isClosed {
		s.wake('w')
	}
}

func (s *PeerscopeSocket) wakeBothEnds() {
	s.wake('r')
	s.wake('w')
	s.Peer.wake('r')
	s.Peer.wake('w')
}
