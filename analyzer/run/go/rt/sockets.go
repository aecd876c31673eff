//go:build simulation

// Records the waits of goroutines for simulated sockets. Each direction of a connection appears in the trace as a
// channel, so that the hang detectors apply to it. It is recorded only when a goroutine blocks on it.

package rt

import (
	"os"
	"runtime"
	"strings"
	"time"
)

// netSocket is a listener, a datagram socket or one end of a connection.
type netSocket struct {
	kind       string // "listener", "datagram" or "stream".
	address    string // For a stream, that of its listener.
	other      *netSocket
	server     *netServer // nil at the end that connected.
	client     *netClient
	streams    table[*netCall] // The HTTP/2 requests that the other end has not handled yet.
	dialer     *G
	isAccepted bool

	channel    uint64 // The id of the data that flows to this socket.
	isDeclared bool

	isOfClient  bool // A client of a scenario is at its other end.
	isGRPC      bool
	restOfFrame int // How much of its current HTTP/2 frame it has yet to write.

	// While its link to another node is cut, the times at which it has last heard from the other end, and first written.
	heardAt, unacknowledgedSince uint64
}

// socketWait is a goroutine that is parked on a socket.
type socketWait struct {
	g         *G // nil if it is not recorded.
	site      *Site
	direction direction
	channel   uint64
}

var (
	socketWaits table[socketWait] // By goroutine descriptor.

	// A server may wait for its next client or request forever.
	socketIdles    = chanBegin[receiving].with("idle", true)
	socketServes   = chanBegin[receiving].with("serving", true)
	socketTimedOut = [2]*kind{chanEnd[sending].with("outcome", "timeout"), chanEnd[receiving].with("outcome", "timeout")}
)

func init() {
	if Enabled() {
		runtime.PeerscopeOnSocket = onSocket
	}
}

func socketOf(s *runtime.PeerscopeSocket) *netSocket {
	own, ok := s.Tag.(*netSocket)
	if !ok {
		own = &netSocket{kind: "listener", address: shortAddress(s.Address()), channel: NextID()}
		if s.Tag = own; s.IsDatagram {
			own.kind = "datagram"
		}
	}
	if own.other == nil && s.Peer != nil && s.Listener != nil {
		own.kind, own.address = "stream", socketOf(s.Listener).address
		own.other = own // Ends the recursion.
		own.other = socketOf(s.Peer)
	}
	return own
}

func onSocket(event runtime.PeerscopeSocketEvent, socket *runtime.PeerscopeSocket) {
	s := socketOf(socket)
	// A datagram socket serves if it reads from any sender.
	reads := event == runtime.PeerscopeRead || event == runtime.PeerscopeWaitsToRead
	if reads && socket.IsDatagram && s.server == nil && socket.Remote == (runtime.PeerscopeAddress{}) {
		s.server = serverAt(socket.Address())
	}
	switch event {
	case runtime.PeerscopeListens:
		if !socket.IsDatagram {
			s.server = serverAt(socket.Address())
		}
	case runtime.PeerscopeConnected:
		if s.other != nil {
			s.other.isAccepted, s.other.server = true, socketOf(socket.Listener).server
		}
		rec.Lock()
		s.dialer = knownTask()
		rec.Unlock()
	case runtime.PeerscopeAccepted:
		s.isAccepted, s.server = true, socketOf(socket.Listener).server
		s.use(receiving, false)
	case runtime.PeerscopeRead:
		s.use(receiving, false)
		recordArrivals(socket)
	case runtime.PeerscopeWrote:
		s.use(sending, false)
	case runtime.PeerscopeWaitsToRead:
		s.use(receiving, true)
	case runtime.PeerscopeWaitsToWrite:
		s.use(sending, true)
	case runtime.PeerscopeWoke:
		endSocketWait(chanEnd)
	case runtime.PeerscopeTimedOut:
		endSocketWait(socketTimedOut)
	}
}

// use notes that the running goroutine moves data, or waits to. One that has no task yet does not get one for this.
func (s *netSocket) use(d direction, waits bool) {
	role := netRoles.get(getg())
	if role != nil {
		role.use(s, d == receiving)
	}
	rec.Lock()
	g := knownTask()
	if g != nil && d == receiving && (s.other == nil || s.other.dialer != g) {
		g.lastSocket = s
		s.server.admit(g)
	}
	rec.Unlock()
	if !waits {
		return
	}
	wait := socketWait{direction: d}
	if g != nil && !isLab {
		wait.g, wait.site = g, userSite(g)
		wait.channel = s.recordWait(wait, role != nil && role.connection != nil)
	}
	rec.Lock()
	defer rec.Unlock()
	if g == nil && (role == nil || !role.isPassive) {
		parkedStrangers.put(getg(), true)
	}
	socketWaits.put(getg(), wait)
}

// recordWait returns the id of the channel.
func (s *netSocket) recordWait(wait socketWait, wantsRequest bool) uint64 {
	rec.Lock()
	defer rec.Unlock()
	g, begin, target := wait.g, chanBegin[wait.direction], s
	switch isTest := g.isTestOrMain() && g != mainTask; {
	case wait.direction == sending && s.other != nil:
		target = s.other
	case wait.direction == sending || isTest:
	case s.other == nil && s.server != nil || wantsRequest:
		begin = socketIdles
	case s.isAccepted:
		begin = socketServes
	}
	if !target.isDeclared {
		var reverse interface{}
		if target.isDeclared = true; target.other != nil {
			reverse = target.other.channel
		}
		g.emit(wait.site, "chan.new", "chan", target.channel, "name", target.address, "external", true, "socket", target.kind, "reverse", reverse)
	}
	g.recordWait(wait.site, begin, target.channel, 0)
	return target.channel
}

func endSocketWait(ends [2]*kind) {
	rec.Lock()
	defer rec.Unlock()
	if wait := socketWaits.get(getg()); wait.g != nil {
		wait.g.record(wait.site, ends[wait.direction], wait.channel, 0, 0)
	}
	socketWaits.del(getg())
	parkedStrangers.del(getg())
}

// parkedStrangers has the goroutines without a task that are parked on a socket, such as those of net/http.
var parkedStrangers table[bool]

// socketWakers corrects the census's count of what can run without a task. Goroutines that are parked on a socket
// cannot, but then any timer may be a deadline, or deliver data. It is called with the recorder's lock.
func socketWakers() int {
	wakers := -parkedStrangers.size - passiveRoles
	if next := nextSimulatedEvent(); socketWaits.size > 0 && next != 0 && !isTestTimeout(next) {
		wakers = 1
	}
	return wakers
}

// isTestTimeout reports whether `go test` ends the process at this time, if not before.
func isTestTimeout(at int64) bool {
	var timeout time.Duration
	for _, arg := range os.Args {
		if text, ok := strings.CutPrefix(arg, "-test.timeout="); ok {
			timeout, _ = time.ParseDuration(text)
		}
	}
	return timeout != 0 && at-rec.file.started >= int64(timeout.Abs())
}
