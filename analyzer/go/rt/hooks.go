//go:build simulation

// Receives the arrivals that happen inside the standard library, from the hooks that package simulate adds to it.

package rt

import "runtime"

func init() {
	if plan != nil && len(plan.pauses) > 0 {
		runtime.PeerscopeHooks.Clock = onClock
	}
}

func onClock(use runtime.PeerscopeClockUse) {
	site, _ := programCaller()
	if use == runtime.PeerscopeWakes {
		site.interrupt(beforeSync, afterSleep)
	} else {
		site.interrupt(beforeSync, beforeClock)
	}
}
