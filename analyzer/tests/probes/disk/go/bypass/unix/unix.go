// Package unix makes the call sync in the way of golang.org/x/sys/unix.
package unix

import "syscall"

func SyscallNoError(trap, a1, a2, a3 uintptr) (r1, r2 uintptr)

func Sync() { SyscallNoError(syscall.SYS_SYNC, 0, 0, 0) }
