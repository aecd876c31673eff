//go:build simulation

// The network faults of a scenario: partitions, and messages that are lost or late.

package rt

import (
	"strings"
	"time"
)

const (
	longestLateness = 2 * time.Second
	// A sender may send nothing else until it has its reply, so a stale one cannot wait forever.
	longestStaleness = 4 * time.Second
)

// lateness has the delays that the steps so far have asked for.
type lateness struct {
	latePercent                                [replyTravels + 1]uint64
	votePercent, snapshotPercent, stalePercent uint64
	networkLatency                             time.Duration // The limit for each message, also in groups that start later.
	longestDelay                               time.Duration // How long a message may still travel when the faults end.
}

// disturbNetwork reports whether the step had an effect on the network.
func (s *scenario) disturbNetwork(step *planRule, peer int) bool {
	latency := time.Duration(step.amount) * time.Millisecond
	switch action := step.action; {
	case action == "isolate":
		s.recordFault(step, "peer %d is cut off", peer)
		s.partition(peer)
	case action == "split" && len(s.members) == 5:
		other := (peer + 1 + int(step.amount%4)) % 5
		s.recordFault(step, "peers %d and %d are cut off together", peer, other)
		s.partition(peer, other)
	case action == "one-way":
		s.recordFault(step, "no request reaches peer %d, but its own get through", peer)
		s.partition(peer)
		s.isCut[peer] = [5]bool{}
		s.rewire(s.group)
	case action == "heal" && s.cutGroup() != nil:
		recordStep(step, "the partition heals")
		s.heal(s.cutGroup())
	case action == "lose" && s.setReliable(false):
		recordStep(step, "from now on, some requests and replies are lost")
	case action == "late-requests":
		s.setLate(step, &s.latePercent[requestTravels], "requests")
	case action == "late-replies":
		s.setLate(step, &s.latePercent[replyTravels], "replies")
	case action == "late-votes":
		s.setLate(step, &s.votePercent, "RequestVote requests and replies")
	case action == "late-snapshots":
		s.setLate(step, &s.snapshotPercent, "InstallSnapshot requests and replies")
	case action == "stale-replies":
		recordStep(step, "from now on, %d%% of replies arrive only in a later term, or after 4 s", step.amount)
		s.stalePercent = step.amount
		s.allowDelay(pollTime)
	case action == "slow-link":
		s.recordFault(step, "from now on, each message to or from peer %d takes up to %d ms", peer, step.amount)
		s.latency[peer] = latency
		s.allowDelay(latency)
	case action == "slow-network":
		recordStep(step, "from now on, each message takes up to %d ms", step.amount)
		s.networkLatency = latency
		for _, g := range s.groups {
			g.setLatency(latency)
		}
		s.allowDelay(latency)
	default:
		return false
	}
	return true
}

func (g *group) setLatency(limit time.Duration) {
	for id := range g.latency {
		g.latency[id] = limit
	}
}

// cutGroup returns the group that has a partition, or nil. There is at most one.
func (s *scenario) cutGroup() *group {
	for _, g := range s.groups {
		if g.isCut != [5][5]bool{} {
			return g
		}
	}
	return nil
}

// partition separates some peers from the others, in place of any earlier partition.
func (s *scenario) partition(minority ...int) {
	if other := s.cutGroup(); other != nil && other != s.group {
		s.heal(other)
	}
	var isInside [5]bool
	var majority []int
	for _, id := range minority {
		isInside[id] = true
	}
	for from := range s.members {
		for to := range s.members {
			s.isCut[from][to] = isInside[from] != isInside[to]
		}
		if !isInside[from] {
			majority = append(majority, from)
		}
	}
	TesterPartition(s.gid, majority, minority)
	s.rewire(s.group)
}

func (s *scenario) heal(g *group) {
	g.isCut = [5][5]bool{}
	s.rewire(g)
	TesterHeal(g.gid)
}

// setReliable reports whether the lab's network has that setting.
func (s *scenario) setReliable(yes bool) bool {
	network, ok := s.net().(interface{ Reliable(bool) })
	if ok {
		network.Reliable(yes)
	}
	return ok
}

func (s *scenario) hearsMajority(peer int) bool {
	heard := 0
	for from := range s.members {
		if !s.isCut[from][peer] {
			heard++
		}
	}
	return 2*heard > len(s.members)
}

func (s *scenario) setLate(step *planRule, percent *uint64, messages string) {
	recordStep(step, "from now on, %d%% of %s are up to 2 s late", step.amount, messages)
	*percent = step.amount
	s.allowDelay(longestLateness)
}

func (s *scenario) allowDelay(longest time.Duration) {
	if longest > s.longestDelay {
		s.longestDelay = longest
	}
	NetLongReordering(true)
}

func (s *scenario) interfere(when leg, call *RPC) {
	s.checkDriver()
	if when == handlerBegins {
		s.requests++
	}
	peer := labPeerOf(Current())
	if peer == nil || peer.stopped {
		return
	}
	switch g := s.groupOf(peer); {
	case g == nil:
	case when == handlerBegins || when == handlerEnds:
		s.crashBeforeReply(g.members[peer.server.id], when)
	case when == replyTravels && s.hits(s.stalePercent):
		s.awaitLaterTerm(peer)
	case s.hits(s.latePercent[when]),
		call.isVote() && s.hits(s.votePercent),
		strings.Contains(call.method, "Snap") && s.hits(s.snapshotPercent):
		// Short delays reorder messages within a term, and long ones across terms.
		time.Sleep(time.Duration(s.draws>>16) % (longestLateness >> (s.draws >> 8 % 4)))
	default:
		limit := g.latency[peer.server.id]
		if call.other >= 0 && g.latency[call.other] > limit {
			limit = g.latency[call.other]
		}
		if limit > 0 {
			time.Sleep(time.Duration(s.draw()>>16) % limit)
		}
	}
}

func (s *scenario) draw() uint64 {
	s.draws = mix(s.draws, 1)
	return s.draws
}

// hits draws nothing for a fault that is off, so that a new kind of fault leaves saved scenarios as they were.
func (s *scenario) hits(percent uint64) bool { return percent > 0 && s.draw()%100 < percent }

// awaitLaterTerm holds a reply back until its receiver has the same role again. A check of the role alone then accepts it.
func (s *scenario) awaitLaterTerm(peer *labPeer) {
	const poll = 10 * time.Millisecond
	term, role := peer.term, peer.role
	for waited := time.Duration(0); waited < longestStaleness && s.stalePercent > 0; waited += poll {
		if peer.term > term && peer.role == role {
			return
		}
		time.Sleep(poll)
	}
}
