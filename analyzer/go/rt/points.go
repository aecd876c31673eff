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
		Current().loopWork = 0
		step()
	}
	s.provoke(at)
	s.offerTurn(at)
}

// Shared wraps an operand of an operation that synchronizes and is not recorded, such as an atomic one. It takes no
// step, so only a preemption lets another goroutine in.
func Shared[T any](site *Site, operand T) T {
	site.offerTurn(beforeSync)
	return operand
}

// Loop is called in each iteration of a for loop in a simulation, so that a loop that never blocks takes time. A loop
// that only counts has a small weight. Time passes in large units, because each step may switch goroutines.
func Loop(weight int) {
	g := Current()
	if g.loopWork += weight; g.loopWork >= 1<<16 {
		g.loopWork = 0
		step()
	}
}

// Moment wraps a time that is used as a seed or an id, which the next one must not repeat.
func Moment(t time.Time) time.Time {
	step()
	return t
}
