// The points in the user's code, such as synchronization and loops, at which a simulation advances virtual time and may
// switch to another goroutine.

package rt

import "time"

// point is a kind of place where a goroutine can be paused.
type point string

const (
	beforeLock    point = "lock"
	afterUnlock   point = "unlock"
	beforeChannel point = "channel"
	beforeSync    point = "sync" // An operation on a Cond, WaitGroup or Once; see also Shared.
	atStart       point = "start"
	inRequest     point = "request"
	atHandler     point = "handler"
)

// pause is called without the recorder's lock. The site may be nil.
func (s *Site) pause(at point, op operation) {
	if at == afterUnlock {
		s.overtake(op)
	}
	s.approach(at, op)
	if at != afterUnlock {
		s.perform(op)
	}
}

// approach takes a step, and applies the plan.
func (s *Site) approach(at point, op operation) {
	if isSimulated {
		g := Current()
		if g.loop = (loopState{hasSynchronized: true}); g.isRequested && at != atStart {
			g.recordHandler()
		}
		step()
	}
	s.provoke(at)
	s.offerTurn(at, op)
}

// Shared wraps an operand of an operation that synchronizes and is not recorded, such as an atomic one. It takes no
// step, so only a pause or a preemption lets another goroutine in. The site is named after the operation.
func Shared[T any](site *Site, operand T) T {
	g, op := Current(), operation{call: site.Name, object: operandAddress(operand)}
	g.lastShared = op.object
	site.share(g, op)
	site.perform(op)
	return operand
}

// SharedResult wraps the result of such an operation where it is an argument of another, as in x.Store(x.Load() + 1).
// The site is named after the outer operation, which is assumed to have the same object.
func SharedResult[T any](site *Site, result T) T {
	g := Current()
	op := operation{call: site.Name, object: g.lastShared, isRepeated: true}
	site.share(g, op)
	site.watch(op)
	return result
}

func (s *Site) share(g *G, op operation) {
	g.loop.hasPolled = true
	s.interrupt(beforeSync, atPoint)
	s.offerTurn(beforeSync, op)
}

// loopState describes what a goroutine's loops have done since its last recorded synchronization.
type loopState struct {
	work            int // The weight of the iterations since the last step.
	polls           int // The iterations that used shared memory, in loops that do not only count.
	hasSynchronized bool
	hasPolled       bool // Whether the current iteration has used shared memory.
}

const (
	workPerStep = 1 << 16
	// A goroutine that has polled this often is probably waiting for a timer, so each further poll takes a step.
	// Otherwise it would need 50 million iterations to pass a second.
	patientPolls = 1 << 16
)

// Loop is called in each iteration of a for loop in a simulation, so that a loop that never blocks takes time. A loop
// that only counts has the weight 1. Time passes in large units, because each step may switch goroutines.
func Loop(weight int) {
	g := Current()
	if weight > 1 && g.daemon != nil && g.daemon.isNode {
		g.pace()
	}
	loop := &g.loop
	if weight > 1 && loop.hasPolled {
		loop.hasPolled = false
		if loop.polls++; loop.polls > patientPolls {
			weight = workPerStep
		}
	}
	if loop.work += weight; loop.work >= workPerStep {
		loop.work = 0
		step()
	}
}

// Moment wraps a time that is used as a seed or an id, which the next one must not repeat.
func Moment(t time.Time) time.Time {
	step()
	return t
}
