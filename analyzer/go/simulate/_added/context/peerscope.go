// Reports the uses of a context as operations on its channel, which is the object that a select has.

package context

import "runtime"

func (c *cancelCtx) simObserve(call string, isWrite bool) {
	if runtime.PeerscopeHooks.Observe != nil {
		runtime.PeerscopeObserve(call, isWrite, c.Done())
	}
}
