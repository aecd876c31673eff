// Decides which send on a channel each receive belongs to.
//
// Go does not reveal which send a receive took, and goroutines record their operations some time after they happen.
// Operations are therefore queued before they start. The side that finishes first reserves a sequence number for the
// oldest operation of the other side, which is the one that Go's own queues would choose.

package rt

type direction int

const (
	sending direction = iota
	receiving
)

// ticket is an operation in progress. Its seq is 0 until one is reserved.
type ticket struct {
	seq   uint64
	reply *RPC // The reply that a send passes on.
}

type channelEnd struct {
	count            uint64
	queued, reserved []*ticket
	returned         []uint64 // Reserved for a select that chose another case.
}

type pairing struct {
	capacity uint64
	ends     [2]channelEnd
	replies  []ticket // Finished sends whose reply was not received yet.
}

func (e *channelEnd) next() (seq uint64) {
	if len(e.returned) > 0 {
		seq, e.returned = e.returned[0], e.returned[1:]
		return seq
	}
	e.count++
	return e.count
}

// ready reports whether an operation can finish without another operation of the other side.
func (p *pairing) ready(d direction) bool {
	limit := p.ends[1-d].count
	if d == sending {
		limit += p.capacity
	}
	return p.ends[d].count < limit || len(p.ends[d].returned) > 0
}

// drained reports whether every value that was sent has been assigned to a receive.
func (p *pairing) drained(t *ticket) bool { return t.seq == 0 && !p.ready(receiving) }

func (p *pairing) start(d direction, t *ticket) { p.ends[d].queued = push(p.ends[d].queued, t) }

func (e *channelEnd) remove(t *ticket) {
	if t.seq == 0 {
		e.queued = without(e.queued, t)
	} else {
		e.reserved = without(e.reserved, t)
	}
}

func (p *pairing) cancel(d direction, t *ticket) {
	own := &p.ends[d]
	own.remove(t)
	if t.seq != 0 {
		own.returned = push(own.returned, t.seq)
	}
}

// finish returns the sequence number of an operation that has transferred a value.
func (p *pairing) finish(d direction, t *ticket) uint64 {
	own, other := &p.ends[d], &p.ends[1-d]
	own.remove(t)
	if t.seq != 0 {
		return t.seq
	}
	if last := len(own.reserved) - 1; last >= 0 && !p.ready(d) && len(other.queued) == 0 {
		// It overtook an operation that was queued here, but not yet in Go's queue.
		overtaken := own.reserved[last]
		own.reserved = own.reserved[:last]
		t.seq, overtaken.seq = overtaken.seq, 0
		p.start(d, overtaken)
		return t.seq
	}
	t.seq = own.next()
	if len(other.queued) > 0 && p.ready(1-d) {
		partner := other.queued[0]
		partner.seq = other.next()
		if other.reserved = push(other.reserved, partner); len(other.queued) == 1 {
			pop(&other.queued) // Keeps the capacity.
		} else {
			other.queued = other.queued[1:]
		}
	}
	return t.seq
}

// passReply takes an operation that has finished as seq. It keeps the reply of a send, and returns it to its receive.
func (p *pairing) passReply(d direction, t *ticket, seq uint64) (reply *RPC) {
	if d == sending {
		if t.reply != nil {
			p.replies = push(p.replies, ticket{seq, t.reply})
		}
		return nil
	}
	for i, sent := range p.replies {
		if sent.seq == seq {
			p.replies = removeAt(p.replies, i)
			return sent.reply
		}
	}
	for _, sender := range p.ends[sending].reserved {
		if sender.seq == seq {
			reply, sender.reply = sender.reply, nil
		}
	}
	return reply
}
