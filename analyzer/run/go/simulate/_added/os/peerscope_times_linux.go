// Sets the times of an open file on Linux, for peerscope_times.go.

package os

import (
	"syscall"
	"unsafe"
)

// simSetTimes is futimens, which package syscall lacks.
func simSetTimes(fd uintptr, ns int64) {
	times := [2]syscall.Timespec{syscall.NsecToTimespec(ns), syscall.NsecToTimespec(ns)}
	if simWouldNotify() {
		// Without the access time, inotify merges this change with the write before it.
		const omit = 1<<30 - 2
		times[0].Nsec = omit
	}
	syscall.Syscall6(syscall.SYS_UTIMENSAT, fd, 0, uintptr(unsafe.Pointer(&times)), 0, 0, 0)
}
