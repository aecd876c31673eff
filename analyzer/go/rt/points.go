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
func (s *Site) pause(at point) {
	if isSimulated {
		Current().loop = loopState{}
		step()
	}
	s.provoke(at)
	s.offerTurn(at)
}

// Shared wraps an operand of an operation that synchronizes and is not recorded, such as an atomic one. It takes no
// step, so only a pause or a preemption lets another goroutine in.
func Shared[T any](site *Site, operand T) T {
	Current().loop.hasPolled = true
	site.interrupt(beforeSync, atPoint)
	site.offerTurn(beforeSync)
	return operand
}

// loopState describes what a goroutine's loops have done since its last recorded synchronization.
type loopState struct {
	work      int  // The weight of the iterations since the last step.
	polls     int  // The iterations that used shared memory, in loops that do not only count.
	hasPolled bool // Whether the current iteration has used shared memory.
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
	loop := &Current().loop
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
