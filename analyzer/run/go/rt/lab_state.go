// Turns assignments to a Raft solution's state, such as its term or vote, into events.
//
// An assignment only marks the field as changed. The same goroutine reads and records the field just before others can
// see it: at an unlock, a send or close, a `go` statement or a write to disk. Intermediate values are therefore not recorded,
// and the reads need no further lock.

package rt

import (
	"math/bits"
	"reflect"
	"unsafe"
)

// Parts is a set of parts of Raft's state.
type Parts uint16

// The parts. PartOffset is the index of the snapshot.
const (
	PartTerm Parts = 1 << iota
	PartRole
	PartVote
	PartLog
	PartOffset
	PartCommit
	PartNext
	PartMatch
	partApply
	PartEnd // the last index, where the slice can be longer than the log
	PartMembers
	PartSnapshotTerm
	PartLastApplied

	electionParts = PartTerm | PartRole | PartVote
	progressParts = PartNext | PartMatch
	indexParts    = PartLog | PartOffset | PartCommit | progressParts | partApply
	allParts      = electionParts | indexParts
)

// The values of PartRole. RoleNotLeader is for solutions with no known value for candidates.
const (
	RoleFollower = iota
	RoleCandidate
	RoleLeader
	RoleNotLeader
	RoleStopped
)

var roleNames = [...]string{"follower", "candidate", "leader"}

// RaftForm is what the rewriter found out about a solution.
type RaftForm struct {
	Mapped, Encoded                     Parts
	Stored                              Parts  // written by calls of a store, and so never read
	EntryTerm, EntryIndex, EntryCommand string // the fields of a stored entry
	Indexed                             bool   // entries store their index
	Conditional                         bool   // CondInstallSnapshot can refuse a snapshot that was delivered
	StrictMatch                         bool   // the commit rule counts followers whose matchIndex is greater than the index
	ResetsCommit                        bool   // Snapshot assigns its index to commitIndex, which therefore does not count from the snapshot
}

// RaftState reads a solution's state. The rewriter generates its implementation.
type RaftState interface {
	Form() RaftForm
	// Read returns the value of a part: the length for the log, and that of follower i for nextIndex and matchIndex.
	Read(part Parts, i int) int
	// CopyLog copies a log that is a map, for Read and Entry. Only the goroutine that wrote a map can read it safely.
	CopyLog()
	Entry(position int) (term, index int, command interface{})
}

type castVote struct{ term, vote int }

// raftShadow is the state of an incarnation as recorded so far.
type raftShadow struct {
	RaftForm
	state                      RaftState
	applyCh                    uint64
	ready                      bool
	restoreSite                *Site
	hasSeveralRestores         bool
	restoredTermSite           *Site // the last assignment of the term after the restore began
	restoredVoteSite           *Site // the same for the vote
	restoredLogSite            *Site // the same for the log
	initialAppliedSite         *Site // the last assignment of lastApplied in Make
	term, role, vote, voteTerm int
	commit, rawCommit          int
	progress                   [][2]int
	elected                    bool // progress was not yet recorded for this election
	voteIsOverwritten          bool
	hasCampaigned              bool // in this term, if the role is inferred
	pendingChecks              int
	missedElections            int  // requests that it sent as a leader that was not recorded
	lastApplied                int  // the solution's field, at its latest assignment
	isMadeUp                   bool // a test has assigned its state
	ledTerms                   table[bool]
	openRequests               []*RPC // whose handlers are running, perhaps waiting for an event loop
	hasUnknownSender           bool   // a request has arrived whose send is not recorded
	logShadow
}

func init() {
	beforeRelease, beforeSend, onSpawn, onTestEnd = labRelease, labSend, labSpawn, forgetNet
}

func labRelease(g *G, _ *Site, _ unsafe.Pointer) {
	if t, ok := g.Lab.(*labTask); ok {
		if t.dirty != 0 && g.Held() <= t.held {
			flushState(g, true)
		}
		if t.snapshotSite != nil && g.Held() <= t.held {
			finishSnapshot(g, t)
		}
		if g.Held() <= t.heldAtReply+1 && t.reply != nil {
			t.reply.seen = true
		}
		t.raisedTerm = t.raisedTerm && g.Held() > t.held
	}
}

func labSpawn(parent, child *G) {
	if p := labPeerOf(parent); p != nil && p.node != nil && !p.ready {
		p.startNode(parent)
	}
	flushState(parent, false)
	t, ok := parent.Lab.(*labTask)
	if ok && t.built.site != nil {
		labTaskOf(child).built = t.built
	}
	if !ok || t.dirty != 0 {
		return
	}
	// A goroutine that has taken no lock since its reply leaves that reply to the new one.
	if t.reply != nil && !t.replyWasPassed && !t.reply.seen && parent.Held() <= t.heldAtReply {
		heir := labTaskOf(child)
		heir.reply, heir.replyWasPassed = t.reply, true
	}
	takeReply(parent, nil)
}

func (p *labPeer) has(part Parts) bool { return p.Mapped&^unverified&part != 0 }

func partPosition(part Parts) int { return bits.TrailingZeros16(uint16(part)) }

func (t *labTask) site(part Parts) *Site { return t.sites[partPosition(part)] }

// BindRaft is called in Make once the persistent state has been read.
func BindRaft(raft interface{}, state RaftState, applyCh interface{}) {
	g, net := lockNet()
	defer labMu.Unlock()
	p := labPeerOf(g)
	if p == nil {
		return
	}
	net.receivers.put(addressOf(reflect.ValueOf(raft)), p)
	p.state, p.RaftForm, p.applyCh = state, state.Form(), addressOf(reflect.ValueOf(applyCh))
	p.progress = make([][2]int, len(p.members))
	p.Mapped |= partApply
	if !p.has(PartTerm) {
		unverified = allParts
	} else if !p.has(PartLog) {
		unverified |= indexParts
	}
	net.reportFailure(p.site)
}

// WroteState follows an assignment to mapped state.
func WroteState(site *Site, parts Parts) {
	g := Current()
	p, t := raftOfNode(g), labTaskOf(g)
	if p == nil {
		return
	}
	if !p.ready && p.node == nil {
		if p.restoreSite != nil && parts&PartTerm != 0 {
			p.restoredTermSite = decidedAt(site, RelayWrite)
		}
		if p.restoreSite != nil && parts&PartVote != 0 {
			p.restoredVoteSite = decidedAt(site, RelayWrite)
		}
		if p.restoreSite != nil && parts&PartLog != 0 {
			p.restoredLogSite = decidedAt(site, RelayWrite)
		}
		if parts&PartLastApplied != 0 {
			p.initialAppliedSite = decidedAt(site, RelayWrite)
		}
		return
	}
	if site = decidedAt(site, RelayWrite); p.node != nil {
		p.wrote(g, site, parts)
		if parts &^= PartMembers; parts == 0 || !p.ready {
			return
		}
	}
	if parts = p.noteOrigin(g, site, parts); parts == 0 {
		return
	}
	if parts&PartEnd != 0 {
		parts = parts&^PartEnd | PartLog
	}
	if parts&PartLog != 0 {
		p.noteLogWrite(t, site)
		t.logSavedAt = nil
	}
	isOwnSlot := parts == PartMatch && !p.changesFollowerMatch(t) && t.dirty&PartMatch != 0
	for i := range t.sites {
		if parts&(1<<i) != 0 && !isOwnSlot {
			t.sites[i] = site
		}
	}
	if parts&PartVote != 0 && p.vote >= 0 && p.has(PartVote) && p.readVote() < 0 {
		t.clearedAt = site
	}
	t.dirty |= parts
	// An event loop without a lock may vote before it raises its term, for another candidate or for itself.
	isGrant := parts == PartVote && p.has(PartVote) && t.handling == nil && p.readVote() >= 0 &&
		(p.readVote() != p.server.id || p.vote >= 0 && p.voteTerm == p.term)
	// It may also commit a snapshot before it replaces its log.
	isInstall := parts == PartCommit && p.latestOffer > p.commit && p.readCommit() == p.latestOffer
	// Or it may initialize nextIndex before it takes the role of leader.
	isTakeover := parts&^progressParts == 0 && p.role == RoleCandidate && p.node == nil
	if t.held = g.Held(); t.held == 0 && parts&(PartLog|PartOffset) == 0 && !isGrant && !isInstall && !isTakeover {
		flushState(g, false)
	}
}

// TestWroteState follows a test's assignment to mapped state. Raft's rules assume that the state follows from Raft's
// steps, so the analyzer does not apply them to the rest of that test.
func TestWroteState(site *Site, raft interface{}, parts Parts) {
	v := EnterRaft(site, raft)
	defer v.Leave()
	p := v.peer
	if p == nil || p.state == nil {
		return
	}
	if !p.isMadeUp {
		p.isMadeUp = true
		v.g.Emit(site, "log", "msg", "Raft's rules, in the rest of a test that assigns a peer's state itself",
			"topic", "coverage", "level", "warn", "assigned_by_test", true)
	}
	// The log and its offset change in separate statements, and half a snapshot would teach us a wrong layout.
	if p.ready && p.has(PartLog) && parts&(PartLog|PartOffset) != 0 && p.readBase(p.readExtent().length, 0) != p.base {
		p.Mapped &^= indexParts
	}
	WroteState(site, parts)
}

// flushState records what the goroutine has assigned. Final means that its critical section or call ends.
func flushState(g *G, final bool) {
	p := labPeerOf(g)
	t, _ := g.Lab.(*labTask)
	if p == nil || t == nil || p.state == nil || p.ready && t.dirty == 0 {
		return
	}
	labMu.Lock()
	defer labMu.Unlock()
	defer p.recoverRead(g)
	if !p.ready {
		p.ready = true
		p.recordInitial(g)
		return
	}
	dirty := t.dirty
	if p.stopped && p.isWiped(dirty) {
		p.Mapped = 0
	}
	// A panic can come between the change of the log and that of its offset. Half of that change would be misread.
	if (dirty&PartOffset != 0 || dirty&PartLog != 0 && t.snapshot > 0) && panicSite() != nil {
		dirty &= electionParts
		t.dirty = dirty
	}
	if !final && t.held > 0 && dirty&(PartVote|PartTerm) == PartVote && p.has(PartVote) && p.voteAwaitsTerm(t) {
		dirty &^= PartVote
	}
	if !final && t.held > 0 && dirty&PartCommit == 0 {
		dirty &^= progressParts
	}
	// The log and its offset change in separate statements.
	if half := dirty & (PartLog | PartOffset); !final && p.Stored&PartLog == 0 &&
		(half == PartOffset || half == PartLog && t.snapshot > 0 && p.has(PartOffset) || half == 0 && t.snapshot > p.base) {
		dirty &= electionParts
	}
	t.dirty &^= dirty
	if dirty&electionParts != 0 && p.has(PartTerm) {
		p.recordElection(g, t, dirty)
	}
	if dirty&PartOffset != 0 && p.has(PartLog&p.Stored) {
		p.recordStoredSnapshot(g, t)
	} else if dirty&(PartLog|PartOffset) != 0 && p.has(PartLog) {
		p.recordLog(g, t, dirty)
	}
	if dirty&progressParts != 0 && p.has(progressParts) && !p.stopped {
		p.verifyMatch(t, dirty)
		p.recordProgress(g, t, dirty)
	}
	if dirty&PartCommit != 0 && p.has(PartCommit) {
		p.recordCommit(g, t.site(PartCommit))
	}
	p.recordCompaction(g)
	if site := t.logSavedAt; site != nil && dirty&PartLog != 0 {
		if t.logSavedAt = nil; dirty&electionParts == 0 && p.has(PartLog) {
			p.recordPersist(g, t, site)
		}
	}
	if site := t.savedAt; site != nil && dirty&PartVote != 0 {
		if t.savedAt = nil; dirty&PartTerm == 0 && p.has(PartTerm) {
			p.recordPersist(g, t, site)
		}
	}
}

// unrecordedTerm returns the term that the goroutine has assigned, if no event has that yet. A line in between has the
// new term, but must not record it: the rest of the critical section belongs to the same change.
func (g *G) unrecordedTerm() (term int, isNew bool) {
	p := labPeerOf(g)
	t, _ := g.Lab.(*labTask)
	if p == nil || t == nil || p.state == nil || !p.has(PartTerm) || p.ready && t.dirty&PartTerm == 0 {
		return 0, false
	}
	// An atomic load would order the goroutine after others.
	raceDisable()
	defer raceEnable()
	defer func() { _ = recover() }() // flushState reports a field that cannot be read.
	return p.state.Read(PartTerm, 0), true
}

// isWiped reports whether a killed peer has discarded its state, which is no step of the protocol.
func (p *labPeer) isWiped(dirty Parts) bool {
	return p.has(dirty&PartTerm) && p.state.Read(PartTerm, 0) < p.term ||
		p.has(dirty&PartCommit) && p.absolute(p.readCommit()) < p.rawCommit ||
		p.has(dirty&PartOffset) && p.readBase(0, 0) < p.base ||
		p.has(dirty&PartLog) && dirty&PartOffset == 0 && p.state.Read(PartLog, 0) < len(p.entries)+layout.count(initialDummy) && p.state.Read(PartLog, 0) <= 1
}

// voteAwaitsTerm reports whether the vote was written ahead of a term that this critical section may still adopt.
func (p *labPeer) voteAwaitsTerm(t *labTask) bool {
	if vote := p.readVote(); vote < 0 || vote == p.server.id {
		return !t.raisedTerm
	}
	return t.handling != nil && t.handling.term > p.term
}

func (p *labPeer) readCommit() int {
	return p.state.Read(PartCommit, 0) - layout.count(exclusiveCommit)
}

func (p *labPeer) readMatch(i int) int {
	match := p.state.Read(PartMatch, i)
	if match > 0 {
		match -= layout.count(exclusiveMatch)
	}
	return p.absoluteProgress(match)
}

func (p *labPeer) readVote() int {
	if p.node != nil {
		p.learnName(p.node.Vote())
		return p.server.net.numberOf(p.node.Vote())
	}
	if vote := p.state.Read(PartVote, 0); vote >= 0 && vote < len(p.members) {
		return vote
	}
	return -1
}

func (p *labPeer) hasVoteBeyondMembers() bool {
	return p.node == nil && p.has(PartVote) && p.state.Read(PartVote, 0) >= len(p.members)
}

func (p *labPeer) voteField() interface{} {
	if p.vote < 0 {
		return nil
	}
	return p.vote
}

func (p *labPeer) recordInitial(g *G) {
	if !p.has(PartTerm) {
		return
	}
	p.term, p.vote = p.state.Read(PartTerm, 0), -1
	p.scope.SetTerm(int64(p.term))
	restored := p.scope.Inc > 0 || p.node != nil && p.term > 0
	if !restored && p.term > 0 && p.has(PartRole) && p.state.Read(PartRole, 0) == RoleLeader {
		p.fail(g, p.site, allParts, "role", "a new peer leads without an election")
		return
	}
	if !restored || p.restoreSite == nil || p.hasSeveralRestores {
		p.restoreSite = p.site
	}
	if restored {
		p.recordRestoredElection(g)
	} else {
		g.Emit(p.site, "term")
		p.server.hasNeverVoted = p.node == nil && p.has(PartVote) && p.readVote() == 0
	}
	if p.has(PartLog & p.Stored) {
		p.recordInitialStore(g)
	} else if p.has(PartLog) {
		p.recordInitialLog(g, restored)
	}
	if restored {
		p.checkRestoredApplied(g)
	}
	p.emitRole(g, p.site)
}

func (p *labPeer) orRestoreSite(site *Site) *Site {
	if site == nil {
		return p.restoreSite
	}
	return site
}

func (p *labPeer) recordRestoredElection(g *G) {
	g.Emit(p.orRestoreSite(p.restoredTermSite), "term", "restored", true)
	if !p.has(PartVote&^p.Stored) || p.term <= 0 {
		return
	}
	p.vote, p.voteTerm = p.readVote(), p.term
	if p.vote == 0 && p.server.hasNeverVoted {
		p.vote = -1 // The field was never assigned, and another one says whether it counts.
	}
	if old := p.server.overwritten; p.vote == p.server.id && old.term == p.term {
		p.vote, p.voteIsOverwritten = old.vote, old.vote != p.vote
	}
	g.Emit(p.orRestoreSite(p.restoredVoteSite), "vote", "for", p.voteField(), "restored", true)
}

func (p *labPeer) recordElection(g *G, t *labTask, dirty Parts) {
	term, role, vote, roleSite := p.state.Read(PartTerm, 0), p.role, p.vote, t.site(PartTerm)
	if dirty&PartVote != 0 || p.voteIsOverwritten && term != p.term {
		vote, p.server.hasNeverVoted = p.readVote(), false
	}
	if dirty&PartRole != 0 {
		roleSite = t.site(PartRole)
	}
	if now := p.state.Read(PartRole, 0); p.infersRole() {
		role = p.inferredRole(term, vote, dirty&PartVote != 0)
		if term == p.term {
			roleSite = t.site(PartVote)
		}
	} else if now == RoleNotLeader || candidateIsUnknown && now != RoleLeader {
		// A vote that is left from an earlier term is no candidacy, and no request makes its receiver a candidate.
		hasOwnVote := vote == p.server.id && (dirty&PartVote != 0 || p.voteTerm == term)
		if role = RoleFollower; hasOwnVote && t.handling == nil && (p.role != RoleLeader || term != p.term) {
			role = RoleCandidate
		}
	} else if dirty&PartRole != 0 && now != RoleStopped {
		role = now
	}
	newTerm := term != p.term
	if newTerm {
		p.term, t.raisedTerm = term, t.held > 0
		p.scope.SetTerm(int64(term))
		g.Emit(t.site(PartTerm), "term")
	}
	// A candidate can win within the critical section in which it has voted for itself.
	if role == RoleLeader {
		p.recordVote(g, t, dirty, role, vote)
		p.recordRole(g, t, roleSite, role, newTerm)
	} else {
		p.recordRole(g, t, roleSite, role, newTerm)
		p.recordVote(g, t, dirty, role, vote)
	}
}

func (p *labPeer) recordRole(g *G, t *labTask, site *Site, role int, isNewTerm bool) {
	campaignsAgain := isNewTerm && role == RoleCandidate
	if role == p.role && !campaignsAgain {
		return
	}
	if p.elected = role == RoleLeader; p.elected && t.reply != nil && t.reply.isVote() {
		t.useReply(g, site, "become leader")
	}
	if p.elected && p.node != nil {
		p.ledTerms.put(uint64(p.term), true)
	}
	p.role, roleAgrees[role] = role, true
	p.emitRole(g, site)
}

// recordVote records the vote of a peer that ends its critical section in role.
func (p *labPeer) recordVote(g *G, t *labTask, dirty Parts, role, vote int) {
	isWritten, isOwn, clearedAt := dirty&PartVote != 0, vote == p.server.id, t.clearedAt
	if isWritten {
		t.clearedAt = nil
	}
	// A follower that asks for pre-votes may overwrite its vote with its own id. No request carries that vote.
	if isWritten && isOwn && role == RoleFollower && p.vote >= 0 && p.term == p.voteTerm {
		p.voteIsOverwritten = vote != p.vote
		p.server.overwritten = castVote{p.term, p.vote}
		return
	}
	if !isWritten && !p.voteIsOverwritten || vote == p.vote && p.term == p.voteTerm {
		return
	}
	if clearedAt != nil && p.term == p.voteTerm && p.has(PartVote) && !p.stopped {
		g.Emit(clearedAt, "vote", "for", nil)
	}
	// A solution that stores the term of its vote never clears it, and may write the old one again with a new term.
	fields, campaigns := []interface{}{"for", vote}, isOwn && role != RoleFollower
	if vote == p.vote && clearedAt == nil && !campaigns {
		fields = append(fields, "unchanged", true)
	}
	p.vote, p.voteTerm, p.voteIsOverwritten = vote, p.term, false
	if vote >= 0 && p.has(PartVote) && p.verifyVote(g, t) {
		g.Emit(t.site(PartVote), "vote", fields...)
	} else if role == RoleCandidate && p.hasVoteBeyondMembers() {
		// Such a number reads as no vote, but a candidate has voted. So the field may count in another way.
		p.verifyVote(g, t)
	}
}

func (t *labTask) useReply(g *G, site *Site, purpose string) {
	g.Emit(site, "reply.used", "rpc", t.reply.id, "purpose", purpose)
	t.reply = nil
}

// CountedVote follows an increment of a vote counter that outlives an election.
func CountedVote(site *Site) {
	g := Current()
	flushState(g, false)
	if p, t := labPeerOf(g), labTaskOf(g); p != nil && p.has(PartRole) && p.role == RoleCandidate && t.reply != nil && t.reply.isVote() {
		t.useReply(g, site, "count the vote")
	}
}

func (p *labPeer) recordCommit(g *G, site *Site) {
	before := p.rawCommit
	p.rawCommit = p.absolute(p.readCommit())
	// A snapshot commits its entries even if the solution's commitIndex catches up later.
	switch {
	case p.rawCommit > p.commit && p.rawCommit == before:
		// An old snapshot has lowered the recorded index, but not the solution's.
		p.commit = p.rawCommit
		g.Emit(site, "commit", "index", p.commit, "restored", true)
	case p.rawCommit > p.commit || p.rawCommit < before && p.rawCommit >= 0:
		p.commit = p.rawCommit
		g.Emit(site, "commit", "index", p.commit)
	}
}

// Persisted follows a write to the Persister. State that the solution never encodes is recorded as empty.
func Persisted(site *Site) {
	g := Current()
	p := labPeerOf(g)
	if p != nil && p.ready && onPersist != nil {
		defer onPersist(p, decidedAt(site, RelaySave))
	}
	if p == nil || !p.ready || !p.has(PartTerm) || bits.OnesCount16(uint16(p.Encoded&(PartTerm|PartVote|PartLog))) < 2 {
		return
	}
	site, t := decidedAt(site, RelaySave), labTaskOf(g)
	t.savedAt = nil
	flushState(g, false)
	labMu.Lock()
	defer labMu.Unlock()
	if p.has(PartTerm) {
		p.recordPersist(g, t, site)
	}
	if t.dirty&PartLog != 0 {
		t.logSavedAt = site
	}
}

func (p *labPeer) recordPersist(g *G, t *labTask, site *Site) {
	var fields []interface{}
	for _, field := range [...]struct {
		part         Parts
		name         string
		value, empty interface{}
	}{{PartTerm, "durable_term", p.term, 0}, {PartVote, "vote", p.voteField(), nil}, {PartLog, "last_index", p.last(), 0}} {
		if field.part&t.dirty == PartVote {
			t.savedAt = site
		} else if field.part == PartVote && p.voteIsOverwritten {
			continue
		} else if p.has(field.part & p.Encoded) {
			fields = append(fields, field.name, field.value)
		} else if p.has(field.part) {
			fields = append(fields, field.name, field.empty)
		}
	}
	g.Emit(site, "persist", fields...)
}
