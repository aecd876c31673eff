// Executes the plan's watch rule, with which the search compares a failing run with its twin. It records every operation
// on a shared object. It can also hold up the task at one of them, until another task has performed a later one.
// A rule with a line instead makes the timers of that line longer.

package rt

import "time"

// maxWatched limits the number of operations that are recorded.
const maxWatched = 100_000

// goroutinesObject stands for the set of all goroutines. Package simulate reports runtime.NumGoroutine under this name.
var goroutinesObject = hashString("goroutines")

// hasCountedGoroutines makes the end of a goroutine a point. A hold there can otherwise only shift other goroutines.
var hasCountedGoroutines bool

// watching needs no lock, because a simulation runs one goroutine at a time.
var watching struct {
	points    uint64
	isHolding bool
}

// reachWatched precedes an operation. It returns the number of that, or 0 if it is not recorded.
func (s *Site) reachWatched(op operation) uint64 {
	if plan == nil || plan.watch == nil || s == nil || op.object == 0 || knownTask() == nil || watching.points == maxWatched {
		return 0
	}
	watching.points++
	point, rule := watching.points, plan.watch
	switch {
	case point == rule.nth && rule.duration > 0 && !hasFakeClock():
		excuse(rule.duration)
		time.Sleep(time.Duration(rule.duration))
	case point == rule.nth && wouldBeOvertaken(maxRank):
		watching.isHolding = true
		preempt(maxRank)
		watching.isHolding = false
	case watching.isHolding && rule.limit != 0 && point > rule.limit:
		preempt(maxRank + point)
	}
	return point
}

// recordWatched writes an event without a task, which therefore ends no wait.
func (s *Site) recordWatched(point uint64, op operation) {
	if point == 0 {
		return
	}
	g, call := knownTask(), op.call
	if op.isInSelect {
		call = "select"
	}
	visitor{nil, g.Scope}.note(s, "log", "level", "trace", "topic", "access", "by", g.ID, "number", point, "object", op.object,
		"call", call, "callers", programLines(), "reads", op.reads(), "again", op.isRepeated)
}

func (s *Site) watch(op operation) { s.recordWatched(s.reachWatched(op), op) }

// reads reports whether the operation leaves its object as it is.
func (op operation) reads() bool {
	switch op.call {
	case "RLock", "TryRLock", "Err", "Range":
		return true
	}
	return op.isRead || len(op.call) >= 4 && op.call[:4] == "Load"
}
