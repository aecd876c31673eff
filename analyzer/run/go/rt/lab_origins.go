// Records writes that do their harm later, in correct code that reads the value, such as a lastApplied that moves back,
// a useless conflict hint or a wrong term for a snapshot. They are no findings, but the analyzer blames them for the
// findings that follow.

package rt

import (
	"reflect"
	"strconv"
	"strings"
)

// noteOrigin follows an assignment to parts. It returns those that remain to be recorded.
func (p *labPeer) noteOrigin(g *G, site *Site, parts Parts) Parts {
	if t := labTaskOf(g); parts&PartSnapshotTerm != 0 && t.snapshot > 0 {
		t.snapshotSite = site
	}
	if parts&PartLastApplied != 0 {
		p.recordRewind(g, site)
	}
	return parts &^ (PartSnapshotTerm | PartLastApplied)
}

func (p *labPeer) recordRewind(g *G, site *Site) {
	labMu.Lock()
	defer labMu.Unlock()
	before := p.lastApplied
	p.lastApplied = p.state.Read(PartLastApplied, 0) + layout.count(zeroBased)
	if p.lastApplied < before && p.lastApplied >= 0 && !p.stopped && layout&relativeIndexes == 0 {
		g.Emit(site, "log", "msg", "lowers lastApplied from "+strconv.Itoa(before)+" to "+strconv.Itoa(p.lastApplied),
			"topic", "state", "last_applied", p.lastApplied)
	}
}

// checkRestoredApplied records a lastApplied that differs from the index at which the service restarts.
func (p *labPeer) checkRestoredApplied(g *G) {
	if p.node != nil || !p.has(PartLastApplied) || !p.has(PartLog) || layout&relativeIndexes != 0 {
		return
	}
	applied := p.absolute(p.state.Read(PartLastApplied, 0))
	if applied == p.base || applied < 0 {
		return
	}
	snapshot := "no snapshot"
	if p.base > 0 {
		snapshot = "a snapshot up to index " + strconv.Itoa(p.base)
	}
	g.Emit(p.orRestoreSite(p.initialAppliedSite), "log", "msg", "restarts with lastApplied="+strconv.Itoa(applied)+" and "+snapshot,
		"topic", "state", "restored_applied", applied)
}

// SetsHint precedes an assignment to a field of a reply that the leader copies into nextIndex.
func SetsHint(site *Site, reply interface{}, field string) {
	g := Current()
	labMu.Lock()
	defer labMu.Unlock()
	call := labTaskOf(g).handling
	if p := labPeerOf(g); call == nil && p != nil {
		call = p.requestOf(addressOf(reflect.ValueOf(reply)))
	}
	if call != nil {
		call.hints.put(hashString(field), site)
	}
}

// requestOf returns the request whose reply has this address. An event loop fills in replies for their handlers.
func (p *labPeer) requestOf(reply uint64) *RPC {
	for _, call := range p.openRequests {
		if addressOf(call.reply) == reply {
			return call
		}
	}
	return nil
}

// checkHints records the hints of a rejection that offers no index from 1 to prevLogIndex. If it offers one, the leader
// could have used that. A hint may point forward if prevLogIndex is committed, and means nothing in another term.
func (call *RPC) checkHints(g *G, reply []interface{}) {
	p := labPeerOf(g)
	if p == nil || call.accepted || call.previous <= p.commit || call.term != p.term || layout&relativeIndexes != 0 {
		return
	}
	var useless []string
	for i := 0; i < len(reply); i += 2 {
		name, _ := reply[i].(string)
		if name == "success" && reply[i+1] == true {
			return
		}
		value, isNumber := reply[i+1].(*int)
		if !isNumber || name == "to" || strings.Contains(strings.ToLower(name), "term") {
			continue
		}
		index := p.absolute(*value)
		if 1 <= index && index <= call.previous {
			return
		}
		// A negative value stands for no hint.
		if *value >= 0 && call.hints.get(hashString(name)) != nil {
			useless = push(useless, name)
		}
	}
	for _, name := range useless {
		value, _ := intField(reply, name)
		hint := p.absolute(value)
		g.Emit(call.hints.get(hashString(name)), "log", "msg", "rejects prevLogIndex="+strconv.Itoa(call.previous)+" with the hint "+name+"="+strconv.Itoa(hint),
			"topic", "state", "useless_hint", hint)
	}
}

// finishSnapshot is called at the end of a critical section that has stored a snapshot.
func finishSnapshot(g *G, t *labTask) {
	labMu.Lock()
	defer labMu.Unlock()
	if p := labPeerOf(g); p != nil {
		defer p.recoverRead(g)
		p.checkSnapshotTerm(g, t.snapshotSite, "stores")
	}
	t.snapshotSite = nil
}

// hasHadTerm holds whether the log's placeholder, and the field, has ever had the term of a snapshot. Many solutions have
// both, and maintain only one.
var hasHadTerm [2]bool

// checkSnapshotTerm records that a peer has a wrong term for the last entry of its snapshot.
func (p *labPeer) checkSnapshotTerm(g *G, site *Site, verb string) {
	term := p.server.net.snapshotTerms.get(p.snapshotKey(p.base))
	if term <= 0 || p.node != nil || p.stopped || !p.has(PartLog) {
		return
	}
	places := [2]bool{layout&snapshotDummy != 0 && p.state.Read(PartLog, 0) > 0, p.has(PartSnapshotTerm)}
	values := [2]int{0, p.state.Read(PartSnapshotTerm, 0)}
	if places[0] {
		values[0], _, _ = p.state.Entry(0)
	}
	for i, exists := range places {
		hasHadTerm[i] = hasHadTerm[i] || exists && values[i] == term
	}
	stored := term
	for i, exists := range places {
		if exists && values[i] != term && (hasHadTerm[i] || !hasHadTerm[1-i]) {
			stored = values[i]
		}
	}
	if stored != term {
		g.Emit(site, "log", "msg", verb+" term "+strconv.Itoa(stored)+" for its snapshot, which ends with entry "+strconv.Itoa(p.base)+" of term "+strconv.Itoa(term),
			"topic", "state", "wrong_term_at", p.base, "stored_term", stored)
	}
}

// noteQueuedSnapshot remembers where an old snapshot is put into a queue, from which another goroutine delivers it.
func (p *labPeer) noteQueuedSnapshot(t *labTask, site *Site, message reflect.Value) {
	if t.snapshot > 0 && !t.applying && message.Kind() == reflect.Struct {
		labMu.Lock()
		defer labMu.Unlock()
		if index, isSnapshot := validIndex(message, "Snapshot"); isSnapshot && p.staleAt.get(uint64(index)) == nil {
			p.staleAt.put(uint64(index), site)
		}
	}
}
