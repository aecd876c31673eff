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
