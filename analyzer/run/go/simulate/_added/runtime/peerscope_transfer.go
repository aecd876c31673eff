// Moves bytes between simulated sockets. As on loopback, they can be read as soon as the write has returned.

package runtime

import "unsafe"

const (
	simMaxDatagram      = 65507
	simDatagramOverhead = 768 // What a datagram costs of a receive buffer besides its bytes.
)

type simPacket struct {
	bytes    []byte
	from     PeerscopeAddress
	readyAt  int64
	endsRead bool // A read that has taken it returns, although more may be there.
	next     *simPacket
	tag      any
	isBegun  bool
}

// PeerscopeFault changes what happens to one write. The zero value changes nothing.
type PeerscopeFault struct {
	Late               int64 // In nanoseconds. The recorder calls Wake on the receiver after that time.
	SplitAt            int   // A stream's receiver reads this many bytes first.
	IsLost, IsRepeated bool  // Of a datagram.
	Resets             bool  // The connection breaks instead.
	Tag                any   // See TakeTag.
}

// PeerscopeOnSend is set by the recorder.
var PeerscopeOnSend func(from, to *PeerscopeSocket, bytes []byte) PeerscopeFault

func (s *PeerscopeSocket) faultOf(to *PeerscopeSocket, bytes []byte) (fault PeerscopeFault) {
	if PeerscopeOnSend != nil && getg().sim.isUser {
		fault = PeerscopeOnSend(s, to, bytes)
	}
	return fault
}

func (s *PeerscopeSocket) cost(p *simPacket) int {
	if s.IsDatagram {
		return len(p.bytes) + simDatagramOverhead
	}
	return len(p.bytes)
}

// deliver adds a copy of bytes to the inbox. A datagram overtakes those that are late.
func (s *PeerscopeSocket) deliver(bytes []byte, from PeerscopeAddress, late int64) *simPacket {
	p := new(simPacket)
	p.bytes, p.from, p.readyAt = make([]byte, len(bytes)), from, faketime+late
	simCopy(p.bytes, bytes)
	link := &s.inbox
	if s.lastIn != nil && (!s.IsDatagram || s.lastIn.readyAt <= p.readyAt) {
		link = &s.lastIn.next
	}
	for *link != nil && (*link).readyAt <= p.readyAt {
		link = &(*link).next
	}
	if p.next, *link = *link, p; p.next == nil {
		s.lastIn = p
	}
	s.queued += s.cost(p)
	s.wake('r')
	return p
}

func simCopy(to, from []byte) int {
	n := min(len(to), len(from))
	memmove(unsafe.Pointer(unsafe.SliceData(to)), unsafe.Pointer(unsafe.SliceData(from)), uintptr(n))
	return n
}

func (s *PeerscopeSocket) hasPacket() bool {
	return s.inbox != nil && s.hasArrived(s.inbox)
}

// TakeTag returns the next tag of a write of which the latest read has returned the first bytes, or nil.
func (s *PeerscopeSocket) TakeTag() (tag any) {
	for ; tag == nil && s.tagged != nil && s.tagged.isBegun; s.tagged = s.tagged.next {
		tag, s.tagged.tag = s.tagged.tag, nil
	}
	return tag
}

func (s *PeerscopeSocket) takeError() (errno int) {
	errno, s.err = s.err, 0
	return errno
}

// Send writes as much as fits. The address of a datagram is nil if the socket is connected. The result isUnheard says
// that no simulated socket has that address.
func (s *PeerscopeSocket) Send(bytes []byte, to *PeerscopeAddress) (n, errno int, isUnheard bool) {
	PeerscopeStep()
	s.catchUp()
	switch {
	case s.err != 0:
		return 0, s.takeError(), false
	case !s.IsDatagram:
		n, errno = s.sendStream(bytes)
	case to == nil && !s.isConnected:
		return 0, simEDESTADDRREQ, false
	case len(bytes) > simMaxDatagram && !s.IsUnix:
		return 0, simEMSGSIZE, false
	case to == nil:
		n, errno, isUnheard = s.sendDatagram(bytes, s.Remote)
	default:
		n, errno, isUnheard = s.sendDatagram(bytes, *to)
	}
	if errno == 0 {
		s.report(PeerscopeWrote)
	}
	return n, errno, isUnheard
}

func (s *PeerscopeSocket) sendStream(bytes []byte) (n, errno int) {
	to := s.Peer
	getsReplies := !s.link.isCut && !s.isHeld()
	switch {
	case to == nil || s.cannotWrite:
		return 0, simEPIPE
	case s.IsUnix && getsReplies && (to.isClosed || to.cannotRead):
		return 0, simEPIPE
	case len(bytes) == 0:
		return 0, 0
	case to.isClosed && getsReplies && to.inbox != nil:
		// The other end has refused what was written while the link was cut.
		s.cannotWrite = true
		return 0, simEPIPE
	case to.isClosed && getsReplies:
		// TCP learns only from the reply to this write that the other end is gone.
		s.cannotWrite = true
		return len(bytes), 0
	}
	free := s.SendBuffer - to.queued
	if !s.IsUnix {
		free += to.ReceiveBuffer
	}
	if free <= 0 {
		return 0, simEAGAIN
	}
	bytes = bytes[:min(len(bytes), free)]
	fault := s.faultOf(to, bytes)
	if fault.Resets {
		s.reset()
		to.reset()
		return 0, s.takeError()
	}
	if to.link.hasTimedOut {
		to.queued += len(bytes) // It takes no more bytes, so they stay in the sender's buffer.
		return len(bytes), 0
	}
	if fault.SplitAt > 0 {
		to.deliver(bytes[:fault.SplitAt], s.Local, fault.Late).endsRead = true
	}
	to.deliver(bytes[fault.SplitAt:], s.Local, fault.Late).tag = fault.Tag
	return len(bytes), 0
}

func (s *PeerscopeSocket) sendDatagram(bytes []byte, address PeerscopeAddress) (n, errno int, isUnheard bool) {
	if !s.IsUnix && address.isWildcard() {
		address = address.loopback()
	}
	s.takeLocalAddress(address)
	from, to := s.Local, s.find(address)
	if !s.IsUnix && from.isWildcard() {
		from.IP = address.loopback().IP
	}
	switch {
	case to == nil && s.IsUnix:
		return 0, simECONNREFUSED, true
	case to == nil || to.isConnected && !to.IsUnix && to.Remote != from:
		if s.isConnected && s.linkDelay(address) == 0 {
			s.err = simECONNREFUSED
			s.wake('r')
		}
		return len(bytes), 0, to == nil
	case to.queued > to.ReceiveBuffer && !to.IsUnix:
		return len(bytes), 0, false
	}
	fault := s.faultOf(to, bytes)
	if !fault.IsLost {
		to.deliver(bytes, from, fault.Late).tag = fault.Tag
	}
	if fault.IsRepeated {
		to.deliver(bytes, from, fault.Late)
	}
	return len(bytes), 0, false
}

// Receive reads what has arrived, or one datagram, whose full size it also returns. With peek, it leaves that there.
func (s *PeerscopeSocket) Receive(buffer []byte, peek bool) (n, size int, from PeerscopeAddress, errno int) {
	PeerscopeStep()
	s.catchUp()
	switch {
	case !s.IsDatagram && s.Peer == nil:
		return 0, 0, from, simENOTCONN
	case s.hasPacket():
		from, size = s.inbox.from, len(s.inbox.bytes)
	case s.inbox != nil:
		return 0, 0, from, simEAGAIN
	case s.err != 0:
		return 0, 0, from, s.takeError()
	case !s.isAtEnd && !s.cannotRead:
		return 0, 0, from, simEAGAIN
	}
	if peek && s.hasPacket() {
		return simCopy(buffer, s.inbox.bytes), size, from, 0
	}
	s.tagged = s.inbox
	for s.hasPacket() {
		p := s.inbox
		p.isBegun = p.isBegun || n < len(buffer)
		s.queued -= s.cost(p)
		copied := simCopy(buffer[n:], p.bytes)
		if n, p.bytes = n+copied, p.bytes[copied:]; len(p.bytes) > 0 && !s.IsDatagram {
			s.queued += len(p.bytes)
			break
		}
		if s.inbox = p.next; s.inbox == nil {
			s.lastIn = nil
		}
		if s.IsDatagram || p.endsRead {
			break
		}
	}
	if !s.IsDatagram {
		size = n
		s.Peer.wake('w')
	}
	s.report(PeerscopeRead)
	return n, size, from, 0
}
