// What a socket sees of the link between two nodes. The recorder decides when a link is cut, and for how long.

package runtime

// simLink is the state of that link at one end of a connection.
type simLink struct {
	isCut bool // In either direction, so nothing that this end sends gets a reply.

	// What the other end sends or does between these times is held back until the second.
	heldSince, heldUntil int64
	holdsEnd, holdsReset bool

	hasTimedOut bool
}

// PeerscopeOnConnect is set by a scenario. It returns how long to wait for the link to a port, or 0 if that works.
// The server is the socket that has or last had the address, or nil.
var PeerscopeOnConnect func(from *PeerscopeNode, server *PeerscopeSocket, port int) int64

// PeerscopeOnOption is set by a scenario. It follows each setsockopt.
var PeerscopeOnOption func(*PeerscopeSocket)

// PeerscopeConnectDelay returns how long a TCP connection to an address must wait for its link, or 0.
func PeerscopeConnectDelay(descriptor int, to PeerscopeAddress) int64 {
	s := PeerscopeSocketOf(uintptr(descriptor))
	if s == nil || s.IsDatagram {
		return 0
	}
	if to.isWildcard() {
		to = to.loopback()
	}
	return s.linkDelay(to)
}

// linkDelay also applies if no socket has the address, because a refusal must cross the link too.
func (s *PeerscopeSocket) linkDelay(to PeerscopeAddress) int64 {
	if s.Node == nil || PeerscopeOnConnect == nil || !to.IsLoopback() {
		return 0
	}
	server := s.find(to)
	for old := simSockets.freed; server == nil && old != nil; old = old.nextBound {
		if s.isLike(old) && old.covers(to) {
			server = old
		}
	}
	return PeerscopeOnConnect(s.Node, server, to.Port)
}

func (s *PeerscopeSocket) IsCut() bool    { return s.link.isCut }
func (s *PeerscopeSocket) IsClosed() bool { return s.isClosed }

// HasEnded reports whether neither direction of a connection is in use at this end.
func (s *PeerscopeSocket) HasEnded() bool { return s.isClosed || s.isAtEnd && s.cannotWrite }

// SetCut says whether the link of a connection is cut in either direction.
func (s *PeerscopeSocket) SetCut(isCut bool) {
	s.link.isCut = isCut
	if !isCut && s.Peer.isClosed {
		s.wake('w') // A write that waits for room now fails.
	}
}

// Hold hides from a socket all that the other end sends or does, for this many nanoseconds.
func (s *PeerscopeSocket) Hold(duration int64) {
	if !s.isHeld() {
		s.catchUp()
		s.link.heldSince = faketime
	}
	s.link.heldUntil = faketime + duration
}

// HeldFor returns the rest of that time. It is negative once that has passed.
func (s *PeerscopeSocket) HeldFor() int64 { return s.link.heldUntil - faketime }

func (s *PeerscopeSocket) isHeld() bool { return s.HeldFor() > 0 }

func (s *PeerscopeSocket) hasArrived(p *simPacket) bool {
	if s.isHeld() {
		return p.readyAt <= s.link.heldSince
	}
	return p.readyAt <= faketime
}

// receiveEnd follows the other end's last write.
func (s *PeerscopeSocket) receiveEnd() {
	s.link.holdsEnd = true
	s.catchUp()
}

// receiveReset follows a reset by the other end.
func (s *PeerscopeSocket) receiveReset() {
	s.link.holdsReset = true
	s.catchUp()
}

// catchUp applies those two, unless the socket is held.
func (s *PeerscopeSocket) catchUp() {
	if s.isHeld() {
		return
	}
	if s.link.holdsEnd {
		s.link.holdsEnd = false
		s.isAtEnd = true
	}
	if s.link.holdsReset {
		s.link.holdsReset = false
		s.reset()
	}
}

// dropInTransit removes the packets of a stream that have not arrived.
func (s *PeerscopeSocket) dropInTransit() {
	s.lastIn, s.queued = nil, 0
	next := &s.inbox
	for *next != nil && s.hasArrived(*next) {
		s.lastIn = *next
		s.queued += len(s.lastIn.bytes)
		next = &s.lastIn.next
	}
	*next = nil
}

// DropHeld removes the bytes that a hold has kept from the socket.
func (s *PeerscopeSocket) DropHeld() {
	if s.isHeld() {
		s.dropInTransit()
	}
}

// Break resets a connection at both ends, and drops what is on its way. It returns false if that had ended already.
func (s *PeerscopeSocket) Break() bool {
	// While the socket is held, it does not know of the other end's close.
	if s.HasEnded() || s.Peer.isClosed && !s.isHeld() {
		return false
	}
	for _, end := range [2]*PeerscopeSocket{s, s.Peer} {
		end.dropInTransit()
		end.reset()
	}
	return true
}

// TimeOut gives up a connection at this end. The other end sees a reset once the link lets that through.
func (s *PeerscopeSocket) TimeOut() {
	s.dropInTransit()
	s.Peer.dropInTransit()
	s.link.hasTimedOut = true
	s.reset()
	s.err = simETIMEDOUT
	s.Peer.receiveReset()
}
