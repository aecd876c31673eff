// Notices a retry loop in a library. It takes no step, so the goroutine that it waits for would never run.

package runtime

// PeerscopeOnSpin is set by the recorder, and may block.
var PeerscopeOnSpin func()

// simLocks counts acquisitions within 65 microseconds. Preemptions let other goroutines run, but no time pass.
var simLocks struct{ period, count int64 }

// PeerscopeCountLock precedes each acquisition of a mutex.
func PeerscopeCountLock() {
	// A test seldom spins, and a long computation should keep its turn. Nodes do whenever a connection breaks.
	const mostInTest, mostInNode = 1 << 20, 1 << 12
	if !simMayHook() {
		return
	}
	if simLocks.count++; simLocks.period != faketime>>16 {
		simLocks.period, simLocks.count = faketime>>16, 0
	}
	if (simLocks.count > mostInTest || simLocks.count > mostInNode && PeerscopeOwnNode() != nil) && PeerscopeOnSpin != nil {
		simLocks.count = 0
		PeerscopeOnSpin()
	}
}
