// Checks that the right fields were chosen for the state of a Raft outside the 6.824 / 6.5840 labs. It compares them
// with the requests that the Raft's methods receive, which works with any transport.

package rt

import (
	"reflect"
	"strconv"
	"strings"
)

// Handles starts a method that takes a request. Sender is the request's field that names its candidate or leader.
func (v NodeVisit) Handles(site *Site, request interface{}, sender string) NodeVisit {
	p, message := v.peer, indirect(reflect.ValueOf(request))
	if p == nil || !message.IsValid() {
		return v
	}
	p.startNode(v.g)
	labMu.Lock()
	defer labMu.Unlock()
	call := &RPC{method: message.Type().Name(), isRaft: true, site: site}
	call.other = p.server.net.numberOf(message.FieldByName(sender).Interface())
	fields := call.content(fieldBuffer, message)
	// A method on the sender's side takes the request too, and may not have filled it in yet.
	if call.term, _ = intField(fields, "msg_term"); call.term <= 0 || call.other == p.server.id || !p.has(PartTerm) {
		return v
	}
	t := labTaskOf(v.g)
	call.last = lastOfRequest(fields)
	v.outerRequest, v.handles, t.handling = t.handling, true, call
	if strings.Contains(call.method, "Snap") {
		t.snapshot, _ = intField(fields, "last_index")
		call.snapshotTerm, _ = intField(fields, "last_term")
	}
	count, replicates := intField(fields, "count")
	p.verifyHandled(v.g, call, replicates, count)
	return v
}

// verifyHandled checks that some peer of the cluster could have sent the request. It reads their fields as well as the
// recorded state, because the sender may still be in the critical section that changed them.
func (p *labPeer) verifyHandled(g *G, call *RPC, replicates bool, count int) {
	defer p.recoverRead(g)
	net, hasEntries, isRemote := p.server.net, false, false
	for _, s := range net.servers {
		if s.peer == nil || s.peer.state == nil {
			isRemote = isRemote || s.id == call.other
			continue
		}
		term := s.peer.state.Read(PartTerm, 0)
		net.reach(term)
		net.reach(s.peer.term)
		if term == call.term {
			termAgrees, leaderAgrees = true, leaderAgrees || replicates && s.peer.state.Read(PartRole, 0) == RoleLeader
		}
		hasEntries = hasEntries || s.peer.hadEntries || s.peer.state.Read(PartLog, 0) > layout.count(initialDummy)
	}
	highest := net.highestTerm
	if !replicates {
		highest++ // A pre-vote is for the next term.
	}
	switch {
	case isRemote, call.term > highest && termAgrees:
		net.uncheck(g, call.site, "a request comes from no peer of this process")
	case call.term > highest:
		p.fail(g, call.site, allParts, "term", "a request has term "+strconv.Itoa(call.term)+", which no peer in this process has reached")
	case replicates && !leaderAgrees:
		p.missedElection(g, call.site, call.method+" is sent")
	case count > 1 && !hasEntries, count == 1 && !hasEntries && layout&initialDummy == 0:
		if p.has(PartLog) && !indexesAgree[0] {
			p.fail(g, call.site, indexParts, "log", "a request has entries while every log is empty")
		}
	}
}

func (net *labNet) reach(term int) {
	if term > net.highestTerm {
		net.highestTerm = term
	}
}
