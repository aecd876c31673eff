// Sets the times of an open file on macOS, for peerscope_times.go.

package os

import "syscall"

// simSetTimes rounds down to microseconds, so that a file is never from the future.
func simSetTimes(fd uintptr, ns int64) {
	now := syscall.NsecToTimeval(ns - ns%1000)
	syscall.Futimes(int(fd), []syscall.Timeval{now, now})
}
