// Lets package time report that the program uses the clock.

package time

import "runtime"

func simChooseClock() { runtime.PeerscopeChoose(runtime.PeerscopeClock) }
