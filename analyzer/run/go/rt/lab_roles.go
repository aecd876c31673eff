// Infers whether a Raft peer is a follower, candidate or leader from its votes and requests. This is used for a
// solution that does not keep its role in a field with known constants.

package rt

import "strings"

// infersRole reports whether the term is mapped and the role is not.
func (p *labPeer) infersRole() bool { return p.ready && p.has(PartTerm) && p.Mapped&PartRole == 0 }

// emitRole records the current role. One that no field holds is marked, because it proves no error.
func (p *labPeer) emitRole(g *G, site *Site) {
	if p.infersRole() {
		g.Emit(site, "role", "role", roleNames[p.role], "inferred", true)
	} else {
		g.Emit(site, "role", "role", roleNames[p.role])
	}
}

// inferRole records a change within the current term. Only a candidate becomes leader, so that a deposed leader which
// sends a request with its new term is not taken for that term's leader.
func (p *labPeer) inferRole(g *G, site *Site, from, to int) {
	if p.infersRole() && !p.stopped && p.role == from {
		p.role, p.elected = to, to == RoleLeader
		p.emitRole(g, site)
	}
}

func (p *labPeer) inferSender(g *G, call *RPC) {
	switch {
	case call.term != p.term:
	case !call.isVote():
		p.inferRole(g, call.site, RoleCandidate, RoleLeader)
	case !strings.Contains(call.method, "Pre") && !p.hasCampaigned && (p.voteTerm != p.term || p.vote < 0):
		p.inferRole(g, call.site, RoleFollower, RoleCandidate)
		p.hasCampaigned = true
	}
}

func (p *labPeer) inferReceiver(g *G, call *RPC) {
	if call.isRaft && call.term == p.term && !call.isVote() {
		p.inferRole(g, call.site, RoleCandidate, RoleFollower)
	}
}

// inferredRole returns the role after a write of the term or the vote.
func (p *labPeer) inferredRole(term, vote int, wroteVote bool) int {
	role := p.role
	if term != p.term {
		role, p.hasCampaigned = RoleFollower, false
	}
	if wroteVote && vote == p.server.id && !p.hasCampaigned && role == RoleFollower {
		role, p.hasCampaigned = RoleCandidate, true
	}
	return role
}
