// In-memory sockets that behave like Linux's on loopback. This file handles addresses, connecting and closing.
//
// Package syscall sends its socket calls here, so package net and everything above it run unchanged. The state is in
// the runtime because the race detector ignores this package: it neither reports races here nor derives an order from
// it. Maps and append would still be visible to it, so neither is used. Only one goroutine runs at a time, so there is
// no lock.

package runtime

// Error numbers of Linux.
const (
	simEAGAIN, simEINVAL, simEPIPE                     = 11, 22, 32
	simEDESTADDRREQ, simEMSGSIZE, simEADDRINUSE        = 89, 90, 98
	simECONNRESET, simENOTCONN, simECONNREFUSED        = 104, 107, 111
	simETIMEDOUT                                       = 110
	simFirstPort, simPorts                             = 32768, 28232 // Linux's ephemeral ports.
	simSocketBuffer, simTCPSendBuffer, simTCPRcvBuffer = 212992, 2560 << 10, 128 << 10
)

// The descriptors of simulated sockets are in a range that real ones do not reach.
const PeerscopeFirstSocket, PeerscopeLastSocket = 1 << 29, 1<<30 - 1

// PeerscopeAddress is an IP address in its 16-byte form with a port, or the name of a Unix socket.
type PeerscopeAddress struct {
	IP   [16]byte
	Port int
	Path string
	File [2]uint64 // The device and inode of the socket file, which its hard links share.
}

// PeerscopeSocket is a listener, one end of a connection, or a datagram socket.
type PeerscopeSocket struct {
	ID             uint64
	Peer, Listener *PeerscopeSocket // Of a connection: its other end, and the socket that accepts it.
	IsDatagram     bool
	Node           *PeerscopeNode
	Tag            any       // For the recorder.
	Origin         []uintptr // The stack that made it listen.

	Descriptor                int
	IsUnix, IsIPv6, IsV6Only  bool
	ReusesPort, ResetsOnClose bool
	SendBuffer, ReceiveBuffer int
	Local, Remote             PeerscopeAddress
	Options                   *PeerscopeOption // The latest that was set.

	isBound, isListening, isConnected bool
	isClosed, cannotRead, cannotWrite bool
	isAtEnd                           bool // Nothing follows what is in its inbox.
	err                               int  // For the next call.

	inbox     *simPacket
	lastIn    *simPacket
	tagged    *simPacket // Where TakeTag continues.
	link      simLink
	queued    int              // The bytes in its inbox.
	backlog   *PeerscopeSocket // The first connection that a listener has not accepted, or the next such one.
	nextBound *PeerscopeSocket
	pd        *pollDesc
}

// PeerscopeOption is a call of setsockopt. It never changes, so a connection shares those of its listener.
type PeerscopeOption struct {
	Name    [2]uintptr // With its level.
	Value   [4]int32
	Earlier *PeerscopeOption
}

// PeerscopeSocketEvent is something that the calling goroutine has done with a socket.
type PeerscopeSocketEvent int

const (
	PeerscopeListens PeerscopeSocketEvent = iota // Also when a datagram socket is bound.
	PeerscopeConnected
	PeerscopeAccepted
	PeerscopeRead
	PeerscopeWrote
	PeerscopeWaitsToRead
	PeerscopeWaitsToWrite
	PeerscopeWoke
	PeerscopeTimedOut
	PeerscopeClosed
)

// PeerscopeOnSocket is set by the recorder.
var PeerscopeOnSocket func(PeerscopeSocketEvent, *PeerscopeSocket)

var simSockets struct {
	open  []*PeerscopeSocket // By descriptor.
	free  int                // No descriptor below it is free.
	bound *PeerscopeSocket
	freed *PeerscopeSocket // The closed listeners of nodes, the latest first. Their addresses still lead to those nodes.
	count uint64
}

func (s *PeerscopeSocket) report(event PeerscopeSocketEvent) {
	if PeerscopeOnSocket != nil && getg().sim.isUser {
		PeerscopeOnSocket(event, s)
	}
}

// PeerscopeNewSocket returns an open socket without an address.
func PeerscopeNewSocket(isUnix, isIPv6, isDatagram bool) *PeerscopeSocket {
	s := simNewSocket(isUnix, isIPv6, isDatagram)
	s.open()
	return s
}

func simNewSocket(isUnix, isIPv6, isDatagram bool) *PeerscopeSocket {
	s := new(PeerscopeSocket)
	simSockets.count++
	s.Node = PeerscopeOwnNode()
	s.ID, s.IsUnix, s.IsIPv6, s.IsDatagram = simSockets.count, isUnix, isIPv6, isDatagram
	s.SendBuffer, s.ReceiveBuffer = simSocketBuffer, simSocketBuffer
	if !isUnix && !isDatagram {
		s.SendBuffer, s.ReceiveBuffer = simTCPSendBuffer, simTCPRcvBuffer
	}
	return s
}

func (s *PeerscopeSocket) open() {
	all := &simSockets
	for all.free < len(all.open) && all.open[all.free] != nil {
		all.free++
	}
	if all.free == len(all.open) {
		grown := make([]*PeerscopeSocket, 2*all.free+16)
		for i, other := range all.open {
			grown[i] = other
		}
		all.open = grown
	}
	all.open[all.free], s.Descriptor = s, PeerscopeFirstSocket+all.free
}

// PeerscopeSocketOf returns the socket with this descriptor, or nil.
func PeerscopeSocketOf(descriptor uintptr) *PeerscopeSocket {
	if index := descriptor - PeerscopeFirstSocket; index < uintptr(len(simSockets.open)) {
		return simSockets.open[index]
	}
	return nil
}

// IsIPv4 reports whether the address is mapped from IPv4.
func (a PeerscopeAddress) IsIPv4() bool {
	return [12]byte(a.IP[:12]) == [12]byte{10: 0xff, 11: 0xff}
}

func (a PeerscopeAddress) isWildcard() bool {
	return a.IP == [16]byte{} || a.IP == [16]byte{10: 0xff, 11: 0xff}
}

// IsLoopback is also true of a wildcard, which means this machine as a destination.
func (a PeerscopeAddress) IsLoopback() bool {
	return a.isWildcard() || a.IP == [16]byte{15: 1} || a.IsIPv4() && a.IP[12] == 127
}

// loopback returns the usual loopback address of the same IP version, with the same port.
func (a PeerscopeAddress) loopback() PeerscopeAddress {
	if a.IsIPv4() {
		return PeerscopeAddress{IP: [16]byte{10: 0xff, 11: 0xff, 12: 127, 15: 1}, Port: a.Port}
	}
	return PeerscopeAddress{IP: [16]byte{15: 1}, Port: a.Port}
}

// Address is the socket's own address, for reports.
func (s *PeerscopeSocket) Address() string {
	if s.IsUnix {
		return s.Local.Path
	}
	text := func(n int) string { return string(itoa(make([]byte, 20), uint64(n))) }
	host, ip := "", s.Local.IP
	if s.Local.IsIPv4() && !s.Local.isWildcard() {
		host = text(int(ip[12])) + "." + text(int(ip[13])) + "." + text(int(ip[14])) + "." + text(int(ip[15]))
	}
	return host + ":" + text(s.Local.Port)
}

// covers reports whether a bound socket gets what is sent to an address.
func (s *PeerscopeSocket) covers(to PeerscopeAddress) bool {
	switch {
	case s.IsUnix && to.File != [2]uint64{}:
		return s.Local.File == to.File
	case s.IsUnix:
		return s.Local.Path == to.Path
	case s.Local.isWildcard():
		return s.Local.Port == to.Port && (s.Local.IsIPv4() == to.IsIPv4() || s.IsIPv6 && !s.IsV6Only)
	}
	return s.Local.Port == to.Port && s.Local.IP == to.IP
}

func (s *PeerscopeSocket) isLike(other *PeerscopeSocket) bool {
	return s.IsUnix == other.IsUnix && s.IsDatagram == other.IsDatagram
}

// find returns the socket that gets what s sends to an address: the latest, since a file's inode can be reused.
func (s *PeerscopeSocket) find(to PeerscopeAddress) *PeerscopeSocket {
	for other := simSockets.bound; other != nil; other = other.nextBound {
		if s.isLike(other) && other.covers(to) && (other.IsDatagram || other.isListening) && (to.IsLoopback() || !other.Local.isWildcard()) {
			return other
		}
	}
	return nil
}

// isAddressInUse may ignore the sockets that are about to listen, as Linux does with the SO_REUSEADDR that Go sets.
func (s *PeerscopeSocket) isAddressInUse(ignoresIdle bool) bool {
	for other := simSockets.bound; other != nil; other = other.nextBound {
		if other == s || ignoresIdle && !other.IsUnix && !other.IsDatagram && !other.isListening && !other.isConnected {
			continue
		}
		// The file system has already refused a path that exists.
		if s.isLike(other) && s.Local.File == [2]uint64{} && (other.covers(s.Local) || s.covers(other.Local)) && !(s.ReusesPort && other.ReusesPort) {
			return true
		}
	}
	return false
}

// choosePort depends only on the goroutine's own steps, so a test gets the same ports alone as in its suite.
func (s *PeerscopeSocket) choosePort() {
	for attempt := getg().sim.steps; s.Local.Port == 0 || s.isAddressInUse(false); attempt++ {
		s.Local.Port = simFirstPort + int(simMix(attempt)%simPorts)
	}
}

// Bind gives the socket its address. Port 0 means any free port.
func (s *PeerscopeSocket) Bind(to PeerscopeAddress) (errno int) {
	if s.isBound {
		return simEINVAL
	}
	if s.Local = to; !s.IsUnix && to.Port == 0 {
		s.choosePort()
	} else if s.isAddressInUse(true) {
		s.Local = PeerscopeAddress{}
		return simEADDRINUSE
	}
	s.isBound, s.nextBound, simSockets.bound = true, simSockets.bound, s
	if s.IsDatagram {
		s.Listen()
	}
	return 0
}

func (s *PeerscopeSocket) Listen() (errno int) {
	PeerscopeStep()
	if !s.IsUnix && !s.IsDatagram && s.isAddressInUse(true) {
		return simEADDRINUSE
	}
	s.isListening, s.Origin = true, make([]uintptr, 32)
	s.Origin = s.Origin[:Callers(2, s.Origin)]
	s.report(PeerscopeListens)
	return 0
}

// takeLocalAddress gives a socket that was not bound the address from which it reaches another.
func (s *PeerscopeSocket) takeLocalAddress(to PeerscopeAddress) {
	if !s.isBound && !s.IsUnix {
		s.Local = to.loopback()
		s.Local.Port = 0
		s.choosePort()
		if s.IsDatagram {
			s.isBound, s.nextBound, simSockets.bound = true, simSockets.bound, s
		}
	}
}

// Connect succeeds at once if a socket listens at the address. A datagram socket only remembers it.
func (s *PeerscopeSocket) Connect(to PeerscopeAddress) (errno int) {
	PeerscopeStep()
	if !s.IsUnix && to.isWildcard() {
		to = to.loopback()
	}
	listener := s.find(to)
	if listener == nil && (s.IsUnix || !s.IsDatagram) {
		return simECONNREFUSED
	}
	s.takeLocalAddress(to)
	if s.Remote, s.isConnected = to, true; s.IsDatagram {
		return 0
	}
	if s.IsUnix {
		s.Remote = listener.Local
	} else if s.Local.isWildcard() {
		s.Local.IP = to.loopback().IP
	}
	end := simNewSocket(s.IsUnix, listener.IsIPv6, false)
	end.Node = listener.Node
	end.Local, end.Remote, end.isConnected = s.Remote, s.Local, true
	end.SendBuffer, end.ReceiveBuffer, end.Options = listener.SendBuffer, listener.ReceiveBuffer, listener.Options
	s.Peer, s.Listener, end.Peer, end.Listener = end, listener, s, listener
	last := listener
	for last.backlog != nil {
		last = last.backlog
	}
	last.backlog = end
	s.report(PeerscopeConnected)
	listener.wake('r')
	return 0
}

func (s *PeerscopeSocket) IsListener() bool  { return s.isListening && !s.IsDatagram }
func (s *PeerscopeSocket) IsConnected() bool { return s.isConnected }

func (s *PeerscopeSocket) Accept() (end *PeerscopeSocket, errno int) {
	PeerscopeStep()
	if end = s.backlog; end == nil {
		return nil, simEAGAIN
	}
	s.backlog, end.backlog = end.backlog, nil
	end.open()
	end.report(PeerscopeAccepted)
	return end, 0
}

// Shutdown ends one or both directions of a connection.
func (s *PeerscopeSocket) Shutdown(reading, writing bool) (errno int) {
	PeerscopeStep()
	s.catchUp()
	if s.Peer == nil || !s.IsUnix && s.cannotWrite && s.isAtEnd {
		return simENOTCONN
	}
	if s.cannotRead = s.cannotRead || reading; writing {
		s.cannotWrite = true
		s.Peer.receiveEnd()
	}
	s.wakeBothEnds()
	return 0
}

// reset breaks a connection at this end, as a reset from the other one does.
func (s *PeerscopeSocket) reset() {
	if !s.cannotWrite || !s.isAtEnd {
		s.err = simECONNRESET
	}
	s.isAtEnd, s.cannotWrite = true, true
	s.wakeBothEnds()
}

func (s *PeerscopeSocket) Close() {
	// When a finalizer runs depends on the collector, so the socket that it closes stays as it is.
	if !getg().sim.isUser {
		return
	}
	if s.isConnected || s.isListening {
		PeerscopeStep()
	}
	index := s.Descriptor - PeerscopeFirstSocket
	simSockets.open[index] = nil
	simSockets.free = min(simSockets.free, index)
	if s.isClosed {
		return // Its node has crashed.
	}
	s.release()
	if s.isConnected || s.isListening {
		s.report(PeerscopeClosed)
	}
}

// release frees the socket's address, and ends its connections.
func (s *PeerscopeSocket) release() {
	s.isClosed = true
	for link := &simSockets.bound; s.isBound && *link != nil; link = &(*link).nextBound {
		if *link == s {
			*link = s.nextBound
			break
		}
	}
	if s.isListening && s.Node != nil {
		s.nextBound = simSockets.freed
		simSockets.freed = s
	}
	for end := s.backlog; end != nil; end = end.backlog {
		end.isClosed = true
		end.Peer.receiveReset()
	}
	s.backlog = nil
	if s.Peer != nil && (s.hasPacket() || s.ResetsOnClose) {
		s.Peer.receiveReset()
	} else if s.Peer != nil {
		s.Peer.receiveEnd()
		s.wakeBothEnds()
	}
	// Across a cut link, those bytes still fill the sender's buffer.
	if !s.link.isCut {
		s.inbox, s.lastIn, s.queued = nil, nil, 0
	}
}
