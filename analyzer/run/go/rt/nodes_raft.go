// Ties a recognized Raft to the node of a scenario in which it runs. The node gives it its identity and its members.

package rt

// hasNodes is set once a scenario has started nodes. Their goroutines stop where they are, which is no leak.
var hasNodes bool

// startInNode is called with labMu. The scenario records the node's starts and stops.
func (p *labPeer) startInNode(g *G, d *daemon) {
	s := d.server
	previous := s.peer
	if s.up {
		s.net.uncheck(g, p.site, "one node has several Rafts")
	} else if p.state.Read(PartRole, 0) == RoleLeader {
		s.net.uncheck(g, p.site, "a peer starts as leader, without an election")
	}
	if p.server, s.peer, s.up = s, p, true; s.net.isUnchecked {
		p.Mapped = 0
		return
	}
	if name, _ := peerName(p.node.ID()); name != "" {
		s.name = name
	} else if previous == nil {
		s.net.noVote, _ = peerName(p.node.Vote())
	}
	// Only an id that is the node's number can be a position in nextIndex.
	if s.name != idText(s.id) {
		p.Mapped &^= progressParts
	}
	for _, member := range s.net.servers {
		p.members = push(p.members, member.id)
	}
	p.progress = make([][2]int, len(p.members))
	s.net.reportFailure(p.site)
	if previous != nil && p.Stored&PartLog != 0 {
		p.inheritLog(previous)
	}
	p.recordInitial(g)
}

// learnName names a node whose id is not mapped. A candidate votes for itself before any other node can.
func (p *labPeer) learnName(candidate interface{}) {
	if s := p.server; s.net.isOfNodes && s.name == "" && s.net.find(candidate) == nil {
		if name, _ := peerName(candidate); name != s.net.noVote {
			s.name = name
		}
	}
}

// raftOfNode makes any goroutine of a node act for its Raft, once it writes that state.
func raftOfNode(g *G) *labPeer {
	if d := g.daemon; labPeerOf(g) == nil && d != nil && d.server != nil && d.server.up {
		g.Scope = d.server.peer.scope
	}
	return labPeerOf(g)
}
