//go:build simulation

// Assigns simulated net/rpc calls to the Raft peers that send and handle them. This is for Raft implementations outside
// the 6.824 / 6.5840 labs, whose network does not identify the peers.

package rt

import "reflect"

// hasRaft reports whether a running test has created a Raft. Its listeners are then no peers of their own.
func hasRaft() bool { return nodes.size > 0 }

// nodeOf returns the peer of the Raft that v is or points to, through at most depth structs.
func nodeOf(v reflect.Value, depth int) *labPeer {
	if p := nodes.get(addressOf(v)); p != nil && v.Type() == p.node.pointer {
		return p
	}
	if v = reflect.Indirect(v); depth == 0 || v.Kind() != reflect.Struct {
		return nil
	}
	for i := 0; i < v.NumField(); i++ {
		// Other fields may be changing, which the race detector would report.
		if leadsToRaft(v.Type().Field(i).Type, depth-1) {
			if p := nodeOf(v.Field(i), depth-1); p != nil {
				return p
			}
		}
	}
	return nil
}

func leadsToRaft(t reflect.Type, depth int) bool {
	for _, raft := range raftPointers {
		if t == raft {
			return true
		}
	}
	if t.Kind() == reflect.Ptr {
		t = t.Elem()
	}
	for i := 0; depth > 0 && t.Kind() == reflect.Struct && i < t.NumField(); i++ {
		if leadsToRaft(t.Field(i).Type, depth-1) {
			return true
		}
	}
	return false
}

// enterRaft makes a handler's goroutine act for the Raft behind its receiver. Later calls of the client go there too.
func (call *netCall) enterRaft(receiver reflect.Value) {
	if !hasRaft() {
		return
	}
	if p := nodeOf(receiver, 2); p != nil {
		g := Current()
		p.startNode(g)
		if g.Scope = p.scope; call.client != nil {
			call.client.callee = p.scope
		}
	}
}

// leaveRaft records the sender's pending writes before its request.
func leaveRaft(g *G) {
	if p := labPeerOf(g); p != nil && p.node != nil {
		flushState(g, false)
		labTaskOf(g).reply = nil
	}
}

// returnToRaft makes the call the one whose reply the goroutine acts on.
func (call *netCall) returnToRaft(g *G) {
	p := labPeerOf(g)
	if p == nil || p.node == nil || !call.isRaft || call.callee.scope == nil || call.result[len(call.result)-1] != "ok" {
		return
	}
	if callee, _ := call.callee.scope.Lab.(*labPeer); callee != nil && callee.server.net == p.server.net {
		t := labTaskOf(g)
		t.reply, t.replyWasPassed = &RPC{id: call.id, method: call.method, other: callee.server.id, isRaft: true}, false
	}
}
