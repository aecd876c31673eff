// Records comparisons of times and the deadlines of contexts, but only during a search for failures (--provoke). The
// analyzer compares these events with a run without injected delays, to see whether a delay made a deadline pass.

package rt

import (
	"context"
	"time"
)

// A loop may compare times at full speed. After this many equal results, only every power of two is recorded.
const exactComparisons = 64

var comparisons table[uint64] // By site, test and result.

// Compared wraps a comparison of times or durations.
func Compared(site *Site, result bool) bool {
	if plan == nil {
		return result
	}
	g, text := Current(), "times compared: false"
	if result {
		text = "times compared: true"
	}
	rec.Lock()
	defer rec.Unlock()
	key := mix(mix(site.key, hashString(g.Scope.Test)), hashString(text))
	count := comparisons.get(key) + 1
	if comparisons.put(key, count); count <= exactComparisons || count&(count-1) == 0 {
		g.emit(site, "log", "msg", text, "level", "trace", "topic", "clock", "compared", result)
	}
	return result
}

type contextDeadline struct {
	site   *Site
	id     uint64
	cancel context.CancelFunc
}

// Deadline wraps the results of context.WithTimeout and its like. Nothing is recorded when the deadline passes: the
// analyzer knows that it did if the context was not cancelled before.
func (s *Site) Deadline(ctx context.Context, cancel context.CancelFunc) (context.Context, context.CancelFunc) {
	if plan == nil || hasFakeClock() {
		return ctx, cancel
	}
	due, _ := ctx.Deadline()
	d := &contextDeadline{s, NextID(), cancel}
	Current().Emit(s, "log", "msg", "a context gets a deadline", "level", "trace", "topic", "clock", "deadline", d.id, "after", positiveNanos(time.Until(due)))
	return ctx, d.stop
}

func (d *contextDeadline) stop() {
	Current().Emit(d.site, "log", "msg", "the context is cancelled", "level", "trace", "topic", "clock", "deadline", d.id)
	d.cancel()
}
