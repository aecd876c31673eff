// Reports the uses of a context as operations on its channel, which is the object that a select has.

package context

import (
	"runtime"
	"time"
)

// simDeadline moves a deadline with its timer, because programs also compare it with the clock.
func simDeadline(deadline time.Time) time.Time {
	return deadline.Add(time.Duration(runtime.PeerscopeStartTimer(0)))
}

func (c *cancelCtx) simObserve(call string, isWrite bool) {
	if runtime.PeerscopeHooks.Observe != nil {
		runtime.PeerscopeObserve(call, isWrite, c.Done())
	}
}
