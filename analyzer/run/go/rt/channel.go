// Channel operations and select. Go performs the operations; this file only records around them.

package rt

import (
	"reflect"
	"time"
	"unsafe"
)

type channelState struct {
	pairing
	maker            uint64 // The task that first used it.
	external, closed bool
	droppedBy        uint64 // The task whose send was the last operation, if it found no receiver.
}

var (
	channelTable objectTable[channelState]

	// nilChannel stands for all nil channels, on which operations block forever.
	nilChannel = unsafe.Pointer(new(int))

	chanBegin  = [2]*kind{newKind("chan.send", "chan", "select"), newKind("chan.recv", "chan", "select")}
	chanEnd    = [2]*kind{newKind("chan.sent", "chan", "seq", "select"), newKind("chan.received", "chan", "seq", "select")}
	chanClosed = [2]*kind{chanEnd[sending].with("outcome", "closed"), chanEnd[receiving].with("outcome", "closed")}
	chanFull   = chanEnd[sending].with("outcome", "full")
	chanClose  = newKind("chan.close", "chan")
)

func (g *G) channel(site *Site, address unsafe.Pointer, capacity int, external bool) *object[channelState] {
	name := site.Name
	if address == nil {
		address, name, external = nilChannel, "nil", false
	}
	o, isNew := channelTable.find(address)
	if isNew {
		o.state.capacity, o.state.external, o.state.maker = uint64(capacity), external, g.ID
		g.emit(site, "chan.new", "chan", o.id, "name", name, "capacity", capacity, "external", external)
	}
	return o
}

// Make wraps the creation of a channel. A channel that is first seen elsewhere is external.
func Make[C any](site *Site, ch C) C {
	g, capacity := Current(), reflect.ValueOf(ch).Cap()
	rec.Lock()
	g.channel(site, dataWord(ch), capacity, false)
	rec.Unlock()
	return ch
}

// Escape wraps a channel that is passed to uninstrumented code, and marks it as external.
func Escape[C any](site *Site, ch C) C {
	g, capacity := Current(), reflect.ValueOf(ch).Cap()
	rec.Lock()
	if o := g.channel(site, dataWord(ch), capacity, true); !o.state.external && dataWord(ch) != nil {
		o.state.external = true
		g.emit(site, "chan.new", "chan", o.id, "capacity", capacity, "external", true)
	}
	rec.Unlock()
	return ch
}

func beforeClose[T any](site *Site, ch chan<- T) {
	site.pause(beforeChannel, operationOn(dataWord(ch), "close"))
	g := Current()
	if g.Scope.Lab != nil {
		beforeSend(g, site, nil)
	}
	rec.Lock()
	if o := g.channel(site, dataWord(ch), cap(ch), true); ch != nil && !o.state.closed {
		o.state.closed = true
		g.record(site, chanClose, o.id)
	}
	rec.Unlock()
}

// channelOp is a send, a receive or a case of a select.
type channelOp struct {
	ticket
	site      *Site
	direction direction
	address   unsafe.Pointer
	capacity  int
	ofTime    bool
	value     interface{}

	// start sets one of these.
	channel *object[channelState]
	timer   *object[timerState]
}

func sendOp[T any](site *Site, ch chan<- T) channelOp {
	return channelOp{site: site, direction: sending, address: dataWord(ch), capacity: cap(ch)}
}

func receiveOp[T any](site *Site, ch <-chan T) channelOp {
	_, ofTime := interface{}(ch).(<-chan time.Time)
	return channelOp{site: site, direction: receiving, address: dataWord(ch), capacity: cap(ch), ofTime: ofTime}
}

// start forgets the channel's address, which would keep the collector from proving that the task is blocked forever.
func (op *channelOp) start(g *G) {
	address := op.address
	op.address = nil
	if op.ofTime {
		if op.timer = timerTable.lookup(address); op.timer != nil {
			return
		}
	}
	op.channel = g.channel(op.site, address, op.capacity, true)
	if op.direction == sending {
		op.reply = replyOf(g)
	}
	op.channel.state.start(op.direction, &op.ticket)
}

func (op *channelOp) block(g *G, selectID uint64) pin {
	if op.timer != nil {
		return g.record(op.site, timerWait, op.timer.id, op.timer.state.remaining(), selectID)
	}
	return g.record(op.site, chanBegin[op.direction], op.channel.id, selectID)
}

func (op *channelOp) finish(g *G, selectID uint64, ok bool) {
	var reply *RPC
	if op.channel != nil {
		op.channel.state.droppedBy = 0
	}
	switch {
	case op.timer != nil:
		g.record(op.site, timerFire, op.timer.id, selectID)
	case !ok:
		op.cancel()
		g.record(op.site, chanClosed[op.direction], op.channel.id, 0, selectID)
	case op.channel.state.external:
		op.cancel()
		g.record(op.site, chanEnd[op.direction], op.channel.id, 0, selectID)
		if op.direction == receiving {
			g.receivedFrom(op.channel.owner)
		}
	default:
		state := &op.channel.state
		seq := state.finish(op.direction, &op.ticket)
		g.record(op.site, chanEnd[op.direction], op.channel.id, seq, selectID)
		// A channel that others share may only be a signal, which says nothing about the sender's reply.
		if passed := state.passReply(op.direction, &op.ticket, seq); state.maker == g.ID {
			reply = passed
		}
	}
	if op.direction == receiving {
		takeReply(g, reply)
		noteReceive(g, op)
	}
}

func (op *channelOp) cancel() {
	if op.channel != nil {
		op.channel.state.cancel(op.direction, &op.ticket)
	}
}

// noteDropped records a send on an unbuffered channel that gave up, because its signal is lost. A loop that retries is
// recorded once.
func (op *channelOp) noteDropped(g *G) {
	if c := op.channel; c != nil && op.direction == sending && op.capacity == 0 && c.state.droppedBy != g.ID {
		c.state.droppedBy = g.ID
		g.record(op.site, chanFull, c.id, 0, 0)
	}
}

// singleOp is an operation outside a select.
type singleOp struct {
	channelOp
	g         *G
	selectID  uint64
	ok, isNil bool
}

// begin returns with the recorder locked, so that an operation that does not block is recorded
// before its partner. It is followed by end, with a blocking operation between wait and resume.
func (g *G) begin(op channelOp) *singleOp {
	rec.Lock()
	g.op = singleOp{channelOp: op, g: g, isNil: op.address == nil}
	g.op.start(g)
	return &g.op
}

// noteTimer follows the events of a wait.
func (op *channelOp) noteTimer(g *G) {
	if op.timer != nil {
		if left := op.timer.state.remaining(); left > 0 && (g.wakeAt == 0 || now()+left < g.wakeAt) {
			g.wakeAt = now() + left
		}
	}
}

func (op *singleOp) wait() {
	if op.timer != nil {
		op.selectID = rec.nextID() // Only a timer in a select counts as a wait.
	}
	p := op.block(op.g, op.selectID)
	op.g.waits = push(op.g.waits, p)
	if op.noteTimer(op.g); op.isNil {
		noteBlocked(op.g)
	}
	rec.Unlock()
}

func (op *singleOp) resume() { rec.Lock() }

func (op *singleOp) end() {
	op.finish(op.g, op.selectID, op.ok)
	rec.Unlock()
}

// Sender is the left side of a send statement. The value is passed separately, so that it is
// converted to the element type and takes no part in type inference.
type Sender[T any] struct {
	site *Site
	ch   chan<- T
}

func Send[T any](site *Site, ch chan<- T) Sender[T] { return Sender[T]{site, ch} }

func (s Sender[T]) begin(value T) *singleOp {
	s.site.pause(beforeChannel, operationOn(dataWord(s.ch), "send"))
	g := Current()
	if g.Scope.Lab != nil {
		beforeSend(g, s.site, value)
	}
	return g.begin(sendOp(s.site, s.ch))
}

func (op *singleOp) succeed() { op.ok = true }

// SendResult replaces a send whose value has the element type, or implements it.
func SendResult[T, V any](site *Site, ch chan<- T, value V) {
	if same, ok := interface{}(&value).(*T); ok {
		Send(site, ch).Value(*same)
		return
	}
	converted, _ := interface{}(value).(T)
	Send(site, ch).Value(converted)
}

// Recv replaces `<-ch`.
func Recv[T any](site *Site, ch <-chan T) T {
	value, _ := RecvOK(site, ch)
	return value
}

// RecvOK replaces `<-ch` where it yields two values.
func RecvOK[T any](site *Site, ch <-chan T) (value T, ok bool) {
	site.pause(beforeChannel, operationOn(dataWord(ch), "receive"))
	op := Current().begin(receiveOp(site, ch))
	defer op.end()
	select {
	case value, op.ok = <-ch:
	default:
		op.wait()
		defer op.resume()
		value, op.ok = <-ch
	}
	return value, op.ok
}

// Range starts a range loop: it returns the channel and the result of the first receive.
func Range[T any](site *Site, ch <-chan T) (<-chan T, T, bool) {
	value, ok := RecvOK(site, ch)
	return ch, value, ok
}

// Selection is one execution of a select statement.
type Selection struct {
	g      *G
	id     uint64
	cases  []channelOp
	ready  bool   // A case can proceed because of its buffer.
	choice choice // Recorded once the select has taken a case.
}

// Select reuses the goroutine's last finished selection, so that a loop does not allocate.
func Select(site *Site, cases int) *Selection {
	site.pause(beforeChannel, operation{})
	g := Current()
	s := g.spareSelection
	if g.spareSelection = nil; s == nil || cap(s.cases) < cases {
		s = &Selection{cases: make([]channelOp, 0, cases)}
	}
	*s = Selection{g: g, cases: s.cases[:0]}
	return s
}

func SendCase[T any](s *Selection, site *Site, ch chan<- T) chan<- T {
	site.provoke(beforeChannel)
	site.perform(operation{call: "send", object: addressKey(dataWord(ch)), isInSelect: true})
	s.cases, s.ready = push(s.cases, sendOp(site, ch)), s.ready || len(ch) < cap(ch)
	return ch
}

// CaseValue wraps the value of the latest SendCase.
func CaseValue[T any](s *Selection, value T) T {
	if s.g.Scope.Lab != nil {
		s.cases[len(s.cases)-1].value = value
	}
	return value
}

func RecvCase[T any](s *Selection, site *Site, ch <-chan T) <-chan T {
	site.provoke(beforeChannel)
	site.perform(operation{call: "receive", object: addressKey(dataWord(ch)), isInSelect: true})
	s.cases, s.ready = push(s.cases, receiveOp(site, ch)), s.ready || len(ch) > 0
	return ch
}

// Start is the channel of an extra last case, so it runs after all operands have been evaluated.
// It returns nil, so that case is never chosen.
func (s *Selection) Start(blocking bool) <-chan struct{} {
	rec.Lock()
	defer rec.Unlock()
	for i := range s.cases {
		if op := &s.cases[i]; op.address != nil {
			op.start(s.g)
			s.ready = s.ready || op.channel != nil && op.channel.state.closed
		}
	}
	if blocking && !s.ready {
		s.id = rec.nextID()
		waits := s.g.waits[:0]
		for i := range s.cases {
			if op := &s.cases[i]; op.channel != nil || op.timer != nil {
				waits = push(waits, op.block(s.g, s.id))
			}
		}
		if s.g.waits = waits; len(waits) == 0 {
			s.g.blockForever(s.cases[0].site)
			noteBlocked(s.g)
		}
		for i := range s.cases {
			s.cases[i].noteTimer(s.g)
		}
	}
	s.g.selection = s
	return nil
}

// EmptySelect precedes `select {}`.
func EmptySelect(site *Site) {
	g := Current()
	rec.Lock()
	defer rec.Unlock()
	g.blockForever(site)
	g.waitsOnPurpose = true
}

// blockForever records a select without channels as its equivalent, a receive from a nil channel.
func (g *G) blockForever(site *Site) {
	g.recordWait(site, chanBegin[receiving], g.channel(site, nil, 0, false).id, 0)
}

// Chose is the first statement of each case. The index of the default case is -1.
func (s *Selection) Chose(index int) {
	rec.Lock()
	s.g.selection = nil
	for i := range s.cases {
		if op := &s.cases[i]; i != index {
			if op.cancel(); index < 0 {
				op.noteDropped(s.g)
			}
		} else {
			c := op.channel
			closed := c != nil && op.direction == receiving && c.state.closed && c.state.drained(&op.ticket)
			op.finish(s.g, s.id, !closed)
		}
	}
	s.recordChoice(index)
	rec.Unlock()
	if index >= 0 && s.cases[index].direction == sending && s.g.Scope.Lab != nil {
		beforeSend(s.g, s.cases[index].site, s.cases[index].value)
	}
	for i := range s.cases {
		s.cases[i] = channelOp{} // The channels may be collected.
	}
	s.g.spareSelection = s
}

// recordPanic precedes the next event of a goroutine that left a select without choosing a case. Only a send on a
// closed channel does that.
func (s *Selection) recordPanic() {
	s.g.selection = nil
	for i := range s.cases {
		if op := &s.cases[i]; op.direction == sending && op.channel != nil && op.channel.state.closed {
			op.finish(s.g, s.id, false)
			s.recordChoice(i)
			return
		}
	}
}
