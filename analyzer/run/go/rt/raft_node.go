// Detects when a Raft peer is created, starts and stops, for implementations outside the 6.824 / 6.5840 labs. In the
// labs, the tester provides that information.

package rt

import "reflect"

// NodeState reads the state of a Raft outside the labs. Ids are integers, strings or bytes.
type NodeState interface {
	RaftState
	// NeedsNodes returns the gap of a test if the id or the members are not mapped. Only a scenario knows them then.
	NeedsNodes() string
	ID() interface{}
	Vote() interface{}
	Members() (voters, learners []interface{})
	// LastStored returns the last entry of a log in a store, as far as fields hold it, and otherwise -1.
	LastStored() (index, term int)
	// WholeEntry returns the entry at a position of a log that is a slice, and otherwise nil.
	WholeEntry(position int) interface{}
}

// raftNode is what a peer outside the labs has in addition.
type raftNode struct {
	NodeState
	address          uint64
	pointer          reflect.Type
	arguments        []interface{} // of its constructor; a restart passes some of them again
	applyCh          interface{}
	isBuilt, spawned bool
	voters, learners []int
	process          *daemon // The node of a scenario in which it runs, if any.
}

// labMu guards these.
var (
	nodes        table[*labPeer] // by the address of the Raft
	raftPointers []reflect.Type
)

// NewNode follows the allocation of a Raft. Its scope has no peer until the Raft starts.
func NewNode(site *Site, raft interface{}, state NodeState, applyCh interface{}, arguments ...interface{}) Visit {
	g := Current()
	d := runningNode()
	isInNode := d != nil && d.server != nil
	// Only the members tell the clusters of a test apart. A program's own Raft is a peer without them.
	isOfProgram := g.Scope.Test == "" && state.ID() != nil
	if lacks := state.NeedsNodes(); lacks != "" && !isInNode && !isOfProgram {
		Gap(site, lacks)
		return visit(g, nil, site)
	} else if !Enabled() {
		return visit(g, nil, site)
	}
	node := &raftNode{NodeState: state, address: addressOf(reflect.ValueOf(raft)), pointer: reflect.TypeOf(raft), arguments: arguments, applyCh: applyCh}
	p := &labPeer{server: &labServer{net: &labNet{}}, site: site, node: node, scope: NewScope(g.Scope.Test, nil, nil, 0)}
	if p.scope.Lab = p; isInNode {
		p.scope.Peer, p.scope.Inc, node.process = d.scope.Peer, d.scope.Inc, d
	}
	labMu.Lock()
	defer labMu.Unlock()
	nodes.put(node.address, p)
	raftPointers = push(without(raftPointers, node.pointer), node.pointer)
	return visit(g, p, site)
}

// BuiltNode follows the constructor's last write to the state.
func BuiltNode() {
	g := Current()
	if p := labPeerOf(g); p != nil && p.node != nil {
		if p.node.isBuilt = true; p.node.spawned {
			p.startNode(g)
		}
	}
}

// NodeActs precedes a step of an election. A Raft that starts only during that step would take the half-written
// term and vote for restored ones.
func NodeActs() {
	g := Current()
	if p := labPeerOf(g); p != nil && p.node != nil && p.node.isBuilt {
		p.startNode(g)
	}
}

// startNode starts the incarnation when the Raft first acts: it starts a goroutine, handles a request or campaigns.
// Until then, the program may still be naming it or restoring its state.
func (p *labPeer) startNode(g *G) {
	labMu.Lock()
	defer labMu.Unlock()
	if p.node.spawned = true; p.ready || !p.node.isBuilt {
		return
	}
	defer p.recoverRead(g)
	p.ready, p.state, p.RaftForm = true, p.node.NodeState, p.node.Form()
	if p.applyCh = addressOf(reflect.ValueOf(p.node.applyCh)); p.applyCh != 0 {
		p.Mapped |= partApply
	}
	if p.node.process != nil {
		p.startInNode(g, p.node.process)
		return
	}
	if p.node.NeedsNodes() != "" {
		// A vote for an unknown id cannot be told from the value for "none".
		p.Mapped &^= PartVote
		Gap(p.site, "Raft's votes, because the ids of the members are unknown; name them as `members` under [go] in peerscope.toml")
	}
	s := p.findServer(g)
	previous, how := s.peer, "fresh"
	if previous != nil {
		s.stop(g)
		how = "restarted"
	}
	if p.state.Read(PartRole, 0) == RoleLeader {
		s.net.uncheck(g, p.site, "a peer starts as leader, without an election")
	}
	p.server, s.peer = s, p
	p.readMembers()
	if s.net.isUnchecked {
		p.Mapped, s.up = 0, true
		return
	}
	s.start(g)
	p.rename(s.net.cluster(s.group), s.id, s.inc)
	fields := []interface{}{"how", how}
	if len(p.node.voters) > 0 {
		fields = append(fields, "members", p.node.voters)
	}
	if !s.isNumbered {
		fields = append(fields, "name", s.name)
	}
	g.Emit(p.site, "peer.start", fields...)
	s.net.reportFailure(p.site)
	if previous != nil && p.Stored&PartLog != 0 {
		p.inheritLog(previous)
	}
	p.recordInitial(g)
}

// wrote handles the writes that start, reconfigure or stop a peer.
func (p *labPeer) wrote(g *G, site *Site, parts Parts) {
	defer p.recoverUnlocked(g)
	if parts&PartRole != 0 {
		switch role := p.node.Read(PartRole, 0); {
		case role == RoleStopped:
			p.stopNode(g)
		case !p.ready && p.node.isBuilt && (role == RoleCandidate || role == RoleLeader):
			p.startNode(g)
		}
	}
	if p.ready && parts&PartMembers != 0 && p.node.process == nil {
		p.recordMembers(g, site)
	}
}

func (p *labPeer) recoverUnlocked(g *G) {
	if recover() != nil {
		labMu.Lock()
		defer labMu.Unlock()
		p.fail(g, p.site, allParts, "role", "reading a mapped field panicked")
	}
}

func (p *labPeer) stopNode(g *G) {
	flushState(g, true)
	labMu.Lock()
	defer labMu.Unlock()
	if p.node.process != nil {
		p.Mapped = 0
	} else if p.ready && !p.stopped {
		p.server.stop(g)
	}
}

// NodeVisit is a call of a method of a Raft. The goroutine acts for that peer until the call returns.
type NodeVisit struct {
	Visit
	outerRequest *RPC
	handles      bool
	answer       *answer // Is set if this call records the request.
}

// EnterNode starts a call.
func EnterNode(raft interface{}) NodeVisit {
	g, address := Current(), addressOf(reflect.ValueOf(raft))
	p := labPeerOf(g)
	if p == nil || p.node == nil || p.node.address != address {
		flushState(g, false)
		labMu.Lock()
		p = nodes.get(address)
		labMu.Unlock()
	}
	return NodeVisit{Visit: visit(g, p, nil)}
}

// Leave ends the call. A helper that returns to its own peer may have left the state half written.
func (v NodeVisit) Leave() {
	if v.handles || v.g.Scope != v.outer {
		v.Visit.Leave()
	}
	if v.answer != nil {
		flushState(v.g, true)
		v.endAnswer()
	}
	if v.handles {
		labTaskOf(v.g).handling = v.outerRequest
	}
}

// Stop ends a call that stops the peer.
func (v NodeVisit) Stop() {
	if v.peer != nil {
		v.peer.stopNode(v.g)
	}
	v.Leave()
}

// applyEntry records a message with a `Command` and an `Index`. No-op entries need not be delivered.
func (p *labPeer) applyEntry(g *G, site *Site, message reflect.Value) {
	labMu.Lock()
	defer labMu.Unlock()
	index := integerOf(message.FieldByName("Index")) + layout.count(zeroBased)
	for next := p.delivered + 1; next < index && p.at(next) != nil && p.at(next).command == nil; next++ {
		p.recordApply(g, site, next, p.at(next).digest)
	}
	p.recordApply(g, site, index, commandDigest(message.FieldByName("Command").Interface()))
}

func integerOf(v reflect.Value) int {
	if v.CanUint() {
		return int(v.Uint())
	}
	return int(v.Int())
}
