// Records the requests and replies of a Raft in a node, whatever its transport.
//
// Nothing is added to a message, so a request that arrives is paired with the latest equal one that was sent. Equal
// replies cannot be told apart in that way, and so their arrival is not recorded.

package rt

import "reflect"

// hasRaftCalls is set once net/rpc has shown one of Raft's requests. It pairs them exactly, so we then record none.
var hasRaftCalls bool

// sentRequests are those with one content.
type sentRequests struct {
	from       int
	unreceived []uint64
}

// requestsByContent is guarded by labMu.
var requestsByContent table[*sentRequests]

// messenger is what one goroutine is doing with messages.
type messenger struct {
	built     builtRequest // The latest one. A new goroutine inherits it.
	sentAt    *Site
	sentHash  uint64
	answering *answer
	// hasAnswered holds from a handler's return until the next message, which is then its reply.
	hasAnswered bool
}

type builtRequest struct {
	site *Site
	kind reflect.Type
}

// answer is the handling of one request.
type answer struct {
	method    string
	to        int // The sender, or -1.
	site      *Site
	reply     interface{} // Points to the handler's result or parameter. If it is nil, the handler sends its reply itself.
	shape     string
	isReplied bool
}

// Builds passes on the literal of a request.
func Builds[T any](site *Site, request T) T {
	labTaskOf(Current()).built = builtRequest{site, indirect(reflect.ValueOf(request)).Type()}
	return request
}

// Sends passes on a message that leaves the code which knows its type.
func Sends[T any](site *Site, shape string, message T) T {
	g := Current()
	if p := messagingPeer(g); p != nil {
		flushState(g, false)
		labMu.Lock()
		defer labMu.Unlock()
		p.sends(g, site, shaped(shape, message))
	}
	return message
}

// messagingPeer returns the Raft of the goroutine's node, if its messages are recorded here.
func messagingPeer(g *G) *labPeer {
	d := g.daemon
	runsRaft := d != nil && d.server != nil && d.server.up
	if hasRaftCalls || !runsRaft || !d.server.peer.has(PartTerm) {
		return nil
	}
	return d.server.peer
}

func (p *labPeer) sends(g *G, site *Site, m shapedMessage) {
	t := labTaskOf(g)
	switch {
	case m.method == replyMethod:
		if t.answering != nil && t.answering.reply == nil {
			p.replies(g, site, t.answering, m)
		}
		return
	case m.method != anyMethod:
	case t.hasAnswered || t.answering != nil:
		t.hasAnswered = false
		return
	case p.ledTerms.get(uint64(m.term())):
		m.method = appendMethod
	default:
		m.method = voteMethod
	}
	if !p.isSenderOf(m) || p.isPreVote(m) {
		return
	}
	fields, hash := m.content()
	hash = mix(hash, p.senderKey(m))
	// A transport may pass a request through several layers.
	if t.sentHash == hash && t.sentAt != site {
		return
	}
	t.sentHash, t.sentAt = hash, site
	sent := requestsByContent.get(hash)
	if sent == nil {
		sent = &sentRequests{from: p.server.id}
		requestsByContent.put(hash, sent)
	}
	id := NextID()
	sent.unreceived = push(sent.unreceived, id)
	if first, isWrong := p.misplacedEntries(m); isWrong {
		fields = append(fields, "first_index", first)
	}
	if t.built.kind == m.value.Type() {
		site = t.built.site
	}
	emitIn(g, p.scope, site, "msg.send", append(fields, "msg", id)...)
}

// isSenderOf tells a peer's own requests from those that it only passes to its handler.
func (p *labPeer) isSenderOf(m shapedMessage) bool {
	if m.method == voteMethod {
		return m.candidate(p.server.net) == p.server.id
	}
	return p.ledTerms.get(uint64(m.term()))
}

// isPreVote is for the sender. A pre-vote binds nobody, so it is not recorded.
func (p *labPeer) isPreVote(m shapedMessage) bool {
	return m.method == voteMethod && (m.isSet("is_pre_vote") || m.term() > p.term)
}

// senderKey separates the equal requests of two candidates, and those of two tests.
func (p *labPeer) senderKey(m shapedMessage) uint64 {
	key := addressOf(reflect.ValueOf(p.server.net))
	if m.method == voteMethod {
		key = mix(key, uint64(m.candidate(p.server.net)))
	}
	return key
}

// misplacedEntries returns where the leader's log has the request's first entry, if that is not after prevLogIndex.
func (p *labPeer) misplacedEntries(m shapedMessage) (index int, isWrong bool) {
	entries := m.field("count")
	previous, isKnown := m.number("prev_index")
	stillLeads := p.role == RoleLeader && p.term == m.term()
	hasEntries := m.method == appendMethod && entries.Len() > 0
	isComparable := isKnown && stillLeads && p.has(PartLog&^p.Stored)
	if !hasEntries || !isComparable {
		return 0, false
	}
	first := hashEntry(entries.Index(0))
	if expected := p.at(previous + 1); expected == nil || expected.whole == first {
		return 0, false
	}
	for index = p.last(); index > p.base; index-- {
		if p.at(index).whole == first {
			return index, true
		}
	}
	return 0, false
}

// Receives starts a method that takes a request.
func (v NodeVisit) Receives(site *Site, request interface{}, shape string) NodeVisit {
	p, t, m := v.peer, labTaskOf(v.g), shaped(shape, request)
	if p == nil || t.answering != nil || m.term() <= 0 || m.isSet("is_pre_vote") {
		return v
	}
	if p.startNode(v.g); messagingPeer(v.g) != p {
		return v
	}
	labMu.Lock()
	defer labMu.Unlock()
	if p.isSenderOf(m) {
		return v
	}
	fields, hash := m.content()
	from, id := -1, uint64(0)
	sent := requestsByContent.get(mix(hash, p.senderKey(m)))
	if sent == nil && m.method == voteMethod {
		// It may be a pre-vote, which only its sender can tell.
		return v
	}
	if sent != nil {
		from = sent.from
		fields = append(fields, "from", from)
	} else if !p.hasUnknownSender {
		p.hasUnknownSender = true
		Gap(site, "the senders of some of Raft's requests, because no equal request was seen to leave a leader")
	}
	if sent != nil && len(sent.unreceived) > 0 {
		id = pop(&sent.unreceived)
	} else {
		id = NextID()
	}
	v.g.Emit(site, "msg.recv", append(fields, "msg", id)...)

	v.answer = &answer{method: m.method, to: from, site: site}
	t.answering = v.answer
	if !v.handles {
		v.outerRequest, v.handles = t.handling, true
		t.handling = &RPC{method: m.method, other: from, isRaft: true, site: site, term: m.term()}
	}
	return v
}

// RepliesWith names the variable that has the reply when the method returns.
func (v NodeVisit) RepliesWith(reply interface{}, shape string) NodeVisit {
	if v.answer != nil {
		v.answer.reply, v.answer.shape = reply, shape
	}
	return v
}

// endAnswer follows the handler's last change of state.
func (v NodeVisit) endAnswer() {
	t := labTaskOf(v.g)
	t.answering = nil
	if v.answer.reply == nil || panicSite() != nil {
		return
	}
	labMu.Lock()
	defer labMu.Unlock()
	t.hasAnswered = true
	v.peer.replies(v.g, v.answer.site, v.answer, shaped(v.answer.shape, v.answer.reply))
}

func (p *labPeer) replies(g *G, site *Site, a *answer, m shapedMessage) {
	if a.isReplied || !m.value.IsValid() {
		return
	}
	a.isReplied = true
	verdict, isAccepted := "success", m.isSet("verdict")
	if a.method == voteMethod {
		verdict = "granted"
	}
	fields := []interface{}{"msg", NextID(), "method", a.method + "Reply", verdict, isAccepted}
	if a.to >= 0 {
		fields = append(fields, "to", a.to)
	}
	// The handler's caller may still fill in the term.
	if term := m.term(); term > 0 {
		fields = append(fields, "msg_term", term)
	}
	if index, isKnown := m.number("index"); isKnown && isAccepted && a.method == appendMethod {
		fields = append(fields, "index", index)
	}
	emitIn(g, p.scope, site, "msg.send", fields...)
}
