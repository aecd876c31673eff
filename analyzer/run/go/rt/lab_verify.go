// Checks at run time that the rewriter chose the right fields for a Raft solution's term, role, log and other state.
// The fields are compared with what the solution returns, sends and applies, so that a wrong guess is not reported as a
// bug in the solution.

package rt

import (
	"strconv"
	"strings"
)

var (
	unverified     Parts  // no longer recorded in this process
	mappingFailure string // the gap that explains why
	failureKind    string // its kind, from which the analyzer knows which earlier events to distrust
	// indexesAgree holds whether Start or an ApplyMsg has confirmed the log's indexes, before and after a snapshot.
	// From then on, a disagreement is the solution's bug and is left to the detectors.
	indexesAgree                          [2]bool
	voteAgrees, matchAgrees, commitAgrees bool
	offsetAgrees                          bool // a log has been cut at the index of a snapshot
	// Whether GetState or a request has confirmed a term above 0, and the value for a leader.
	termAgrees, leaderAgrees bool
	roleAgrees               [3]bool // a peer was recorded in that role
	candidateIsUnknown       bool    // candidates are recognized by their own vote, because the mapped constant is not theirs
)

// fail stops recording parts of the state, and marks the state of the running peers as unknown.
func (p *labPeer) fail(g *G, site *Site, parts Parts, key, why string) {
	// A killed peer may have discarded its state. Like a state that a test has assigned, that says nothing about the mapping.
	if p.stopped || p.isMadeUp {
		p.Mapped &^= parts
		return
	}
	if parts&^unverified == 0 {
		return
	}
	unverified |= parts
	summary := "the Raft state mapping failed verification"
	failureKind = "mapping"
	if parts == PartVote {
		failureKind, summary = "votes", "votes are not recorded"
	} else if parts == indexParts {
		failureKind, summary = "log-mapping", summary+" for the log"
	}
	mappingFailure = summary + ": " + why + "; add `" + key + " = \"rf.FIELD\"` under [go] in peerscope.toml"
	net := p.server.net
	net.failureReported = false
	net.reportFailure(site)
	for _, s := range net.servers {
		if s.peer != nil && parts != PartVote {
			if parts&PartTerm != 0 {
				s.peer.scope.SetTerm(-1)
			}
			emitIn(g, s.peer.scope, site, "lost", "why", "unverified state mapping", "gap", failureKind)
		}
	}
}

func (net *labNet) reportFailure(site *Site) {
	if mappingFailure != "" && !net.failureReported {
		net.failureReported = true
		GapOfKind(site, failureKind, mappingFailure)
	}
}

func (p *labPeer) recoverRead(g *G) {
	if recover() != nil {
		p.fail(g, p.site, allParts, unreadableKey(p.state), "reading a mapped field panicked")
	}
}

// unreadableKey returns the setting of the first part whose read panics. If none does, an entry of the log has panicked.
func unreadableKey(state RaftState) (key string) {
	defer func() { _ = recover() }()
	settings := []struct {
		key  string
		part Parts
	}{{"term", PartTerm}, {"role", PartRole}, {"log", PartLog}, {"snapshot_index", PartOffset}, {"commit", PartCommit}}
	for _, setting := range settings {
		key = setting.key
		state.Read(setting.part, 0)
	}
	return "log"
}

func (p *labPeer) agreement() *bool {
	if p.base > 0 {
		return &indexesAgree[1]
	}
	return &indexesAgree[0]
}

// LeaveGetState compares the results of GetState with the recorded term and role. Once the mapping is confirmed, a
// difference is the solution's and is recorded for the detectors.
func (v Visit) LeaveGetState(term *int, isLeader *bool) {
	defer v.Leave()
	labMu.Lock()
	defer labMu.Unlock()
	p := v.peer
	if p == nil || !p.ready || p.stopped || !p.has(PartTerm) || p.term != v.term || p.role != v.role {
		return
	}
	// An assignment that is not recorded yet, seen by a GetState that takes no lock.
	defer p.recoverRead(v.g)
	leads := p.role == RoleLeader
	isRecorded := p.state.Read(PartTerm, 0) == p.term && (!p.has(PartRole) || (p.state.Read(PartRole, 0) == RoleLeader) == leads)
	if !isRecorded {
		if p.pendingChecks++; p.pendingChecks < 5 {
			return
		}
	}
	p.pendingChecks = 0
	key, confirmed, result := "", false, ""
	switch {
	case *term != p.term:
		key, confirmed, result = "term", termAgrees, "term "+strconv.Itoa(*term)+", not "+strconv.Itoa(p.term)
	case *isLeader != leads && !p.infersRole():
		key, confirmed, result = "role", leaderAgrees, strconv.FormatBool(*isLeader)+" for a "+roleNames[p.role]
	default:
		termAgrees, leaderAgrees = termAgrees || p.term > 0, leaderAgrees || leads && *isLeader
		if *isLeader {
			p.inferRole(v.g, v.site, RoleCandidate, RoleLeader)
		}
		return
	}
	if confirmed && isRecorded {
		v.g.Emit(v.site, "log", "msg", "GetState returns "+result, "topic", "state", "level", "warn",
			"returned_term", *term, "returned_leader", *isLeader)
	} else {
		p.fail(v.g, v.site, allParts, key, "GetState returned "+result+", so either GetState or the mapping is wrong")
	}
}

// LeaveStart compares the index that Start returns with that of the entry that it appended.
func (v Visit) LeaveStart(index, _ *int, isLeader *bool) {
	defer v.Leave()
	flushState(v.g, true)
	labMu.Lock()
	defer labMu.Unlock()
	p, t := v.peer, labTaskOf(v.g)
	appended := t.appended
	if p != nil && *isLeader && p.has(PartRole) && !roleAgrees[RoleLeader] {
		p.missedElection(v.g, v.site, "Start accepts commands")
	}
	if t.appended = 0; p == nil || !*isLeader || appended == 0 || !p.has(partApply) {
		return
	}
	// The first no-op may come long after the indexes have agreed.
	skipsNoOps := *index < appended && p.hasNoOp()
	if *p.agreement() && !skipsNoOps {
		return
	}
	switch {
	case *index == appended:
		*p.agreement() = true
	case p.base > 0 && *index == appended-p.base: // Start has left out the snapshot, which is the solution's bug.
	case *index > appended && *index <= p.last(): // Start has returned the index of a later call.
	case skipsNoOps:
		unverified |= partApply
		failureKind = "applies"
		mappingFailure = "applied entries are not recorded, because the indexes that Start returns skip no-op entries"
		p.server.net.reportFailure(v.site)
	case *index < t.firstAppended || *index > appended:
		why := "Start returned index " + strconv.Itoa(*index) + " for log entry " + strconv.Itoa(appended)
		p.fail(v.g, v.site, indexParts, p.indexKey(), why)
	}
}

func (l *logShadow) hasNoOp() bool {
	for _, entry := range l.entries {
		if entry.command == nil {
			return true
		}
	}
	return false
}

func (p *labPeer) indexKey() string {
	if p.base > 0 {
		return "snapshot_index"
	}
	return "log"
}

// verifyVote checks the first vote before it is recorded: it names the sender of the request, or the candidate itself.
// A vote that is missing says nothing about the mapping.
func (p *labPeer) verifyVote(g *G, t *labTask) bool {
	if !voteAgrees && (t.handling != nil && (p.node == nil || t.handling.other >= 0) || t.handling == nil && p.role == RoleCandidate) {
		candidate := p.server.id
		if t.handling != nil {
			candidate = t.handling.other
		}
		if voteAgrees = p.vote == candidate; !voteAgrees {
			p.fail(g, t.site(PartVote), PartVote, "vote", "the mapped field does not hold the candidate's index")
		}
	}
	return p.has(PartVote)
}

// missedElection notes that a peer acts as leader although none was ever recorded. Once may be a write in progress.
func (p *labPeer) missedElection(g *G, site *Site, evidence string) {
	if p.missedElections++; p.missedElections > len(p.members) {
		p.fail(g, site, allParts, "role", evidence+" on a peer that was never seen to become leader")
	}
}

// verifyRole compares the recorded role with the requests that the peer sends in its current term.
func (p *labPeer) verifyRole(g *G, call *RPC) {
	defer p.recoverRead(g)
	switch {
	case call.isVote():
		if !roleAgrees[RoleCandidate] && !strings.Contains(call.method, "Pre") && p.role == RoleFollower && p.vote == p.server.id && p.voteTerm == p.term {
			p.role, roleAgrees[RoleCandidate], candidateIsUnknown = RoleCandidate, true, true
			p.emitRole(g, call.site)
		}
	// If the field denies it too, GetState shows whether the mapping or the solution is wrong.
	case !roleAgrees[RoleLeader] && p.state.Read(PartRole, 0) == RoleLeader:
		p.missedElection(g, call.site, call.method+" is sent")
	}
}

// matchMayBeExclusive holds until the first acknowledgement, if the solution counts as if matchIndex were exclusive.
// Without such a sign, a matchIndex that exceeds the acknowledgement by one is a bug.
func (p *labPeer) matchMayBeExclusive() bool {
	return !matchAgrees && p.node == nil && (p.StrictMatch || layout&exclusiveCommit != 0)
}

// verifyMatch compares the first matchIndex that follows a reply with the last entry of its request.
func (p *labPeer) verifyMatch(t *labTask, dirty Parts) {
	call := t.reply
	if !p.matchMayBeExclusive() || !p.has(dirty&PartMatch) || call == nil || !call.isRaft || call.other < 0 || call.last < 0 {
		return
	}
	match := p.readMatch(call.other)
	matchAgrees = match != p.progress[call.other][1]
	if matchAgrees && match == call.last+1 {
		layout |= exclusiveMatch
		for _, s := range p.server.net.servers {
			for i := 0; s.peer != nil && i < len(s.peer.progress); i++ {
				if recorded := &s.peer.progress[i][1]; *recorded > 0 {
					*recorded--
				}
			}
		}
	}
}

// verifyRequest checks a request against the peer's role, and against its log while that is still empty.
func (p *labPeer) verifyRequest(g *G, call *RPC, fields []interface{}) {
	site := call.site
	call.term, _ = intField(fields, "msg_term")
	previous, replicates := intField(fields, "prev_index")
	call.last = lastOfRequest(fields)
	if p.ready && p.term > 0 && call.term == p.term {
		termAgrees, leaderAgrees = true, leaderAgrees || replicates && p.role == RoleLeader
	}
	if p.infersRole() {
		p.inferSender(g, call)
	} else if p.ready && !p.stopped && p.has(PartRole) && call.term == p.term {
		p.verifyRole(g, call)
	}
	if offset, _ := intField(fields, "LastIncludedIndex"); replicates && offset > 0 && previous < offset {
		p.fail(g, site, indexParts, "snapshot_index", "the indexes of "+call.method+" count from its LastIncludedIndex")
	}
	if !p.ready || p.hadEntries || !p.has(PartLog) || indexesAgree[0] {
		return
	}
	for _, name := range [...]string{"last_index", "prev_index", "count"} {
		if n, _ := intField(fields, name); n > 0 && name != "count" || n > 1 {
			p.fail(g, site, indexParts, "log", "a peer with an empty log sent "+name+" "+strconv.Itoa(n))
		}
	}
}

// expectSnapshot notes a snapshot from the service or a leader, which another goroutine may go on to handle.
func (p *labPeer) expectSnapshot(index int) {
	if p == nil || index <= 0 {
		return
	}
	if p.latestOffer = index; !offsetAgrees && !p.wasOffered(index) {
		p.offered = push(p.offered, index)
	}
}

func (p *labPeer) wasOffered(index int) bool {
	for _, offered := range p.offered {
		if offered == index {
			return true
		}
	}
	return false
}

// verifyBase checks that the mapped snapshot index explains a change of the log.
func (p *labPeer) verifyBase(g *G, t *labTask, site *Site, base, skip, length int) bool {
	shrinks, why := base == p.base && length-skip < len(p.entries), ""
	switch {
	case skip > 1:
		why = "the log's length does not fit a snapshot up to " + strconv.Itoa(base)
	case p.Indexed && !p.has(PartOffset) && layout&initialDummy == 0 && base != p.base && (length == 0 || t.snapshot > 0 && base == t.snapshot+1):
		why = "the log keeps no entry for its snapshot"
	case !offsetAgrees && base > p.base && t.snapshot == 0 && p.offered != nil && !p.wasOffered(base):
		why = "the log starts after " + strconv.Itoa(base) + ", where no snapshot ends"
	case indexesAgree[1]:
	case t.snapshot > p.base && base != t.snapshot && (shrinks || base != p.base):
		why = "the log starts after " + strconv.Itoa(base) + " following a snapshot up to " + strconv.Itoa(t.snapshot)
	case p.Indexed && !p.has(PartOffset): // The first entry stores its own index.
	case shrinks && p.mayHaveCompacted(t, skip, length):
		why = "the log seems to have been compacted, but its first index did not change"
	}
	if why != "" {
		p.fail(g, site, indexParts, "snapshot_index", why)
	}
	offsetAgrees = offsetAgrees || base > p.base
	return why == ""
}

// mayHaveCompacted reports whether a log that has become shorter may have lost its start to a snapshot whose index is
// not mapped. Otherwise it has lost its end, and the detectors decide whether that was allowed.
func (p *labPeer) mayHaveCompacted(t *labTask, skip, length int) bool {
	// Among the handlers, only that of a snapshot compacts, and its index is known.
	if t.handling != nil {
		return false
	}
	end, blank := p.entries[len(p.entries)-1], commandDigest(nil)
	var hasMovedEnd, hasEnd, hasStart bool
	for position := skip; position < length; position++ {
		term, _, command := p.state.Entry(position)
		digest, old := commandDigest(command), p.entries[position-skip]
		isEnd, isInPlace := term == end.term && digest == end.digest, term == old.term && digest == old.digest
		hasEnd, hasMovedEnd = hasEnd || isEnd, hasMovedEnd || isEnd && !isInPlace
		// An entry without a command may be the placeholder of a snapshot.
		hasStart = hasStart || isInPlace && digest != blank
	}
	isCommitted := p.last() <= p.commit || p.last() <= p.applied || p.has(PartCommit) && p.last() <= p.absolute(p.readCommit())
	switch newLast := p.base + length - skip; {
	case p.isHandlingRequestUpTo(newLast): // Even a moved entry is then where the leader has put it.
		return false
	case hasMovedEnd:
		return true
	case newLast >= p.commit && !isCommitted:
		return false
	case hasEnd: // The entries are alike, so either end may be gone.
		return true
	default: // A snapshot can replace the whole log if all of it is committed, or if a leader has sent it.
		return !hasStart && (isCommitted || p.latestOffer > p.base || t.snapshot > p.base)
	}
}

// isHandlingRequestUpTo reports whether the peer is handling an AppendEntries request whose entries end at index.
func (p *labPeer) isHandlingRequestUpTo(index int) bool {
	for _, call := range p.openRequests {
		if call.last == index {
			return true
		}
	}
	return false
}

func (p *labPeer) verifyApply(g *G, site *Site, index int, digest interface{}) bool {
	if !commitAgrees && layout&exclusiveCommit != 0 && index > p.commit && index == p.rawCommit+1 {
		p.fail(g, site, indexParts, "commit", "commitIndex starts at 1, but is not an exclusive bound")
		return false
	}
	if commitStartsNegative && layout&zeroBased == 0 && index > p.commit && index == p.rawCommit+1 {
		p.fail(g, site, indexParts, "commit", "commitIndex starts at -1, and is one less than the index of an ApplyMsg")
		return false
	}
	if commitAgrees = true; *p.agreement() || index <= p.base {
		return true
	}
	if entry := p.at(index); entry == nil || entry.digest != digest {
		p.fail(g, site, indexParts, p.indexKey(), "the ApplyMsg for index "+strconv.Itoa(index)+" differs from that log entry")
		return false
	}
	*p.agreement() = true
	return true
}
