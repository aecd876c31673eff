// Records the nextIndex and matchIndex of a leader.

package rt

// changesFollowerMatch reports whether the matchIndex of the follower that has replied may have changed since the task last asked.
func (p *labPeer) changesFollowerMatch(t *labTask) bool {
	if p.role != RoleLeader || !p.has(PartMatch) || t.reply == nil || t.reply.other < 0 {
		return true
	}
	before := t.replierMatch
	t.replierMatch = p.state.Read(PartMatch, t.reply.other)
	return t.replierMatch != before
}

func (p *labPeer) recordProgress(g *G, t *labTask, dirty Parts) {
	all := p.elected && t.held > 0 && dirty&PartNext != 0
	p.elected = false
	for position, old := range p.progress {
		i := p.members[position]
		if all && layout&relativeIndexes != 0 && p.base > 0 && p.absolute(p.state.Read(PartNext, i))-p.base == p.last()+1 {
			layout |= absoluteProgress
		}
		now := [2]int{p.absoluteProgress(p.state.Read(PartNext, i)), p.readMatch(i)}
		replied := t.reply != nil && t.reply.other == i && !t.reply.isVote()
		// A back-off that leaves nextIndex unchanged is recorded too: it explains a follower that never catches up.
		backsOff := replied && dirty&progressParts == PartNext
		if p.progress[position] = now; i == p.server.id || p.role != RoleLeader || now == old && !all && !backsOff {
			continue
		}
		site, fields := t.site(PartNext), []interface{}{"of", i}
		if dirty&PartNext == 0 {
			site = t.site(PartMatch)
		}
		if p.has(PartNext) && now[0] >= 0 {
			fields = append(fields, "next", now[0])
		}
		// Some solutions start matchIndex at their snapshot or their first slot, which claims no acknowledgement.
		isFloor := now[1] <= p.absoluteProgress(0) || now[1] <= p.commit && all || now[1] == p.base && (t.reply == nil || t.reply.isVote()) ||
			now[1] == 1 && p.matchMayBeExclusive()
		if p.has(PartMatch) && (all || now[1] != old[1]) && (now[1] == 0 || !isFloor) {
			if fields = append(fields, "match", now[1]); dirty&PartMatch != 0 {
				site = t.site(PartMatch)
			}
		}
		// In a later critical section, a change of nextIndex alone may prepare the next request.
		if replied && now != old && !all && (!t.reply.seen || now[1] > old[1]) {
			t.useReply(g, site, "update nextIndex and matchIndex")
		}
		// An event without an index stands for a negative nextIndex.
		if len(fields) > 2 || p.has(PartNext) {
			g.Emit(site, "progress", fields...)
		}
		// That event may have the line of matchIndex. A nextIndex outside its range needs its own.
		isOutside := now[0] <= now[1] || p.has(PartLog) && now[0] > p.last()+1
		if isOutside && now[0] >= 0 && p.has(dirty&PartNext) && site.Src != t.site(PartNext).Src {
			g.Emit(t.site(PartNext), "progress", "of", i, "next", now[0])
		}
	}
}
