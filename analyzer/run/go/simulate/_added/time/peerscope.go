// Lets package time report that the program uses the clock.

package time

import "runtime"

func simReadWall() {
	runtime.PeerscopeChoose(runtime.PeerscopeClock)
	runtime.PeerscopeUseClock(runtime.PeerscopeReadsWall)
}

func simReadInterval() {
	runtime.PeerscopeChoose(runtime.PeerscopeClock)
	runtime.PeerscopeUseClock(runtime.PeerscopeReadsInterval)
}

func simStartTimer(length Duration) Duration {
	simReadInterval()
	return max(length, length+Duration(runtime.PeerscopeStartTimer(int64(length))))
}

// simInNode makes the callback of a timer run in the node that has set it, unless that has crashed.
func simInNode(f func()) func() {
	if node := runtime.PeerscopeOwnNode(); node != nil {
		return simCallback{node, f}.run
	}
	return f
}

type simCallback struct {
	node *runtime.PeerscopeNode
	f    func()
}

//go:norace
func (c simCallback) run() {
	if !*c.node.Killed {
		c.node.Join()
		c.f()
	}
}
