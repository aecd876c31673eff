//go:build simulation

// Records each write between two peers as a message, unless it belongs to a call of net/rpc or net/http. Diagrams then
// have arrows for any protocol. The peers are the processes of a scenario, or else the test's listeners.

package rt

import (
	"runtime"
	"strings"
)

const http2Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

// wireMessage is one write.
type wireMessage struct {
	id     uint64
	method string
	from   interface{}
}

func init() {
	if Enabled() {
		runtime.PeerscopeOnSend = onSend
	}
}

func onSend(from, to *runtime.PeerscopeSocket, bytes []byte) (fault runtime.PeerscopeFault) {
	if plan != nil {
		fault = chooseFault(from, to, bytes)
	}
	if sender, receiver, ok := listenersAtEnds(socketOf(to)); ok && !fault.Resets {
		fault.Tag = recordMessage(from, sender, receiver, bytes)
	}
	return fault
}

// listenersAtEnds returns the peers of a write to this socket, if they are two different listeners.
func listenersAtEnds(to *netSocket) (sender, receiver interface{}, ok bool) {
	rec.Lock()
	defer rec.Unlock()
	var own, other *Scope
	if g := knownTask(); g != nil {
		own = g.Scope
	}
	if to.server != nil {
		other = to.server.scope
	} else if to.dialer != nil {
		other = to.dialer.Scope
	}
	isPeer := func(scope *Scope) bool { return scope != nil && scope.isListener && scope.Peer != nil }
	if !isPeer(own) || !isPeer(other) || own == other {
		return nil, nil, false
	}
	return own.Peer, other.Peer, true
}

// recordMessage returns the tag of the write, which is nil if it is not recorded.
func recordMessage(from *runtime.PeerscopeSocket, sender, receiver interface{}, bytes []byte) interface{} {
	s, method := socketOf(from), "TCP"
	if from.IsDatagram {
		method = "UDP"
	} else if s.client != nil || s.other.client != nil || netRoles.get(getg()) != nil {
		return nil
	} else if strings.HasPrefix(string(bytes[:min(len(bytes), len(http2Preface))]), http2Preface) {
		s.isGRPC, s.other.isGRPC, s.restOfFrame = true, true, len(http2Preface)
	}
	if s.isGRPC {
		if method = "gRPC"; !s.beginsData(bytes) {
			return nil
		}
	}
	g := Current()
	flushState(g, false)
	m := &wireMessage{NextID(), method, sender}
	g.Emit(userSite(g), "msg.send", "msg", m.id, "method", method, "to", receiver, "bytes", len(bytes))
	return m
}

// beginsData reports whether a write has the start of a DATA frame of HTTP/2. The others would clutter a diagram.
func (s *netSocket) beginsData(bytes []byte) (found bool) {
	const headerSize, dataFrame = 9, 0
	at := s.restOfFrame
	for ; at >= 0 && at+headerSize <= len(bytes); at += headerSize + int(bytes[at])<<16 + int(bytes[at+1])<<8 + int(bytes[at+2]) {
		found = found || bytes[at+3] == dataFrame
	}
	// After a write that ends within a header, all are recorded.
	s.restOfFrame = at - len(bytes)
	return found || s.restOfFrame < 0
}

// recordArrivals follows a read.
func recordArrivals(s *runtime.PeerscopeSocket) {
	for tag := s.TakeTag(); tag != nil; tag = s.TakeTag() {
		rec.Lock()
		isOfLibrary := knownTask() == nil && s.Node == nil
		rec.Unlock()
		// Making a task of such a goroutine could hide a hang.
		if isOfLibrary {
			continue
		}
		g, m := Current(), tag.(*wireMessage)
		g.Emit(userSite(g), "msg.recv", "msg", m.id, "method", m.method, "from", m.from)
	}
}
