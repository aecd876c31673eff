// Records what a Raft sends after it has offered a snapshot, in the labs whose tester asks CondInstallSnapshot.
//
// Only the answer shows whether the service has reached the snapshot's index. An entry that is queued behind the offer
// is therefore recorded after that answer, which is the order in which the service gets them.

package rt

// testerForbidsRepeats holds if the lab's own tester fails on an entry that its snapshot already covers.
var testerForbidsRepeats bool

// TesterForbidsRepeats is called while the package of such a tester is initialized.
func TesterForbidsRepeats() { testerForbidsRepeats = true }

// queuedMessage is an offer, or an entry behind one.
type queuedMessage struct {
	site    *Site
	index   int
	isOffer bool
	digest  interface{}
}

// queueOffer does nothing for a student's service, which may ignore old entries, and need not answer.
func (p *labPeer) queueOffer(site *Site, index int) {
	if testerForbidsRepeats && !p.hasOwnService {
		p.queued = push(p.queued, queuedMessage{site: site, index: index, isOffer: true})
	}
}

// sendEntry records an entry, unless it is behind an offer.
func (p *labPeer) sendEntry(g *G, site *Site, index int, digest interface{}) {
	if len(p.queued) == 0 {
		p.recordApply(g, site, index, digest)
		return
	}
	p.queued = push(p.queued, queuedMessage{site: site, index: index, digest: digest})
}

// LeaveOffer ends a call of CondInstallSnapshot.
func (v Visit) LeaveOffer(isAccepted *bool) {
	if p := v.peer; p != nil && len(p.queued) > 0 {
		flushState(v.g, true)
		labMu.Lock()
		p.answerOffer(v.g, labTaskOf(v.g).snapshot, *isAccepted)
		labMu.Unlock()
	}
	v.Leave()
}

// answerOffer records an offer that the service has installed, and then the entries that are behind no other offer.
func (p *labPeer) answerOffer(g *G, index int, isAccepted bool) {
	var rest []queuedMessage
	isAnswered := false
	for _, message := range p.queued {
		switch {
		case message.isOffer && message.index == index && !isAnswered:
			isAnswered = true
			if isAccepted && index > p.delivered && p.has(partApply) {
				g.Emit(message.site, "apply", "index", index, "restored", true)
				p.delivered = index
			}
		case message.isOffer || len(rest) > 0:
			rest = push(rest, message)
		default:
			p.recordApply(g, message.site, message.index, message.digest)
		}
	}
	p.queued = rest
}
