// Records the control calls between the 2026 lab's tester and its peer processes (daemons). These calls bypass the
// lab's simulated network.
//
// Each is recorded as two messages that belong to no peer. They order events, but unlike an RPC they are not Raft
// traffic, and holding a lock across one is harmless.

package rt

import (
	"os"
	"strings"
)

// controlSender is the sender in the tag of a control call.
const controlSender = 0xff

// ControlCall is one end of a control call; nil if it is not recorded.
type ControlCall struct {
	id     uint64 // of the request; the reply has the next one
	method string
}

// CallControl records and tags a request, unless it relays an RPC.
func CallControl(method string, payload *[]byte) *ControlCall {
	method = method[strings.LastIndexByte(method, '.')+1:]
	if method == "Forward" || requestTag(*payload) != nil {
		return nil
	}
	call := &ControlCall{2 * NextID(), method}
	if !isSimulated {
		call.id += uint64(os.Getpid()) * 1e9
	}
	*payload = appendTag(*payload, call.id, controlSender, 0)
	call.request("msg.send")
	return call
}

// Return records the reply, if one arrived.
func (call *ControlCall) Return(ok *bool) {
	if call != nil && *ok {
		call.reply("msg.recv")
	}
}

func (call *ControlCall) request(kind string) { call.emit(kind, call.id, "TesterCall") }
func (call *ControlCall) reply(kind string)   { call.emit(kind, call.id+1, "TesterReturn") }

// emit keeps the handler's name out of `method`, by which the analyzer recognizes Raft's messages.
func (call *ControlCall) emit(kind string, id uint64, method string) {
	g := Current()
	scope := g.Scope
	if g.daemon != nil {
		scope = g.daemon.controlScope
	} else if scope.Peer != nil {
		scope = processScope
	}
	emitIn(g, scope, nil, kind, "msg", id, "method", method, "why", call.method)
}
