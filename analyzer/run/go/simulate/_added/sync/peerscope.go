// Lets the simulator notice a loop that only acquires locks.

package sync

import "runtime"

func simCountLock() { runtime.PeerscopeCountLock() }
