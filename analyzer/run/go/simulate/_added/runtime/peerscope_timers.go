//go:build go1.23

// Finds the time of the next timer in Go 1.23 and later, for the simulator's scheduler.

package runtime

func simNextTimer(pp *p) int64 { return pp.timers.wakeTime() }
