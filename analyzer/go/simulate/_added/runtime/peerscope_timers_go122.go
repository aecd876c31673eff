//go:build !go1.23

package runtime

func simNextTimer(pp *p) int64 { return nobarrierWakeTime(pp) }
