//go:build simulation && linux

// Records each write between two processes of a scenario as a message, unless it belongs to a call of net/rpc or
// net/http. Diagrams then have arrows for any protocol.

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

// recordMessage returns the tag of the write, which is nil if it is not recorded.
func recordMessage(from, to *runtime.PeerscopeSocket, bytes []byte) interface{} {
	s, method := socketOf(from), "TCP"
	if from.Node == nil || to.Node == nil || from.Node == to.Node {
		return nil
	}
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
	m := &wireMessage{NextID(), method, processOf(from.Node).scope.Peer}
	g.Emit(userSite(g), "msg.send", "msg", m.id, "method", method, "to", processOf(to.Node).scope.Peer, "bytes", len(bytes))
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
		g, m := Current(), tag.(*wireMessage)
		g.Emit(userSite(g), "msg.recv", "msg", m.id, "method", m.method, "from", m.from)
	}
}
