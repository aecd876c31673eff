// Keeps the process out of the test's directory once a scenario has called C.
//
// C code may start threads. They share the working directory of the process, and run at any time, even after the scenario.
// So from then on the process is in a node's directory or in an empty one. Go code outside the nodes does not notice that,
// because its relative paths are resolved from a descriptor of the test's directory.

package syscall

import (
	"runtime"
	"unsafe"
)

const simOpensPath = simPathOnly | O_DIRECTORY | O_CLOEXEC

// PeerscopeLeaveTestDirectory makes this descriptor the working directory outside the nodes, for the rest of the process.
//
//go:norace
func PeerscopeLeaveTestDirectory(empty int) {
	disks := &runtime.PeerscopeDisks
	disks.EmptyDirectory = empty
	if simIsAway() {
		disks.Entered = empty
		simEnter(empty)
	}
}

// simIsAway reports whether the caller's working directory is that of the test, although the process is not in it.
//
//go:nosplit
//go:norace
func simIsAway() bool {
	if runtime.PeerscopeDisks.EmptyDirectory == 0 {
		return false
	}
	node := runtime.PeerscopeOwnNode()
	return node == nil || node.Directory == 0
}

// simResolveFromTest replaces AT_FDCWD in the arguments of a system call with the test's directory.
//
//go:nosplit
//go:norace
func simResolveFromTest(trap uintptr, a1, a2, a3 *uintptr) {
	var first, second *uintptr
	switch trap {
	case SYS_OPENAT, simOpenat2, simFstatat, simStatx, SYS_READLINKAT, SYS_FACCESSAT, simFaccessat2, SYS_MKDIRAT,
		SYS_MKNODAT, SYS_UNLINKAT, SYS_FCHMODAT, simFchmodat2, SYS_FCHOWNAT, SYS_UTIMENSAT:
		first = a1
	case SYS_RENAMEAT, simRenameat2, SYS_LINKAT:
		first, second = a1, a3
	case SYS_SYMLINKAT:
		first = a2
	}
	directory := uintptr(runtime.PeerscopeDisks.TestDirectory)
	if first != nil && int32(*first) == _AT_FDCWD {
		*first = directory
	}
	if second != nil && int32(*second) == _AT_FDCWD {
		*second = directory
	}
}

// changeTestDirectory does what chdir or fchdir would, but leaves the process where it is.
//
//go:norace
func (a *simFileArguments) changeTestDirectory(trap uintptr) Errno {
	disks := &runtime.PeerscopeDisks
	start, path := uintptr(disks.TestDirectory), a.pointers[0]
	if trap == SYS_FCHDIR {
		start, path = a.numbers[0], unsafe.Pointer(&[...]byte{'.', 0})
	}
	directory, _, err := RawSyscall6(SYS_OPENAT, start, uintptr(path), simOpensPath, 0, 0, 0)
	if err == 0 {
		Close(disks.TestDirectory)
		disks.TestDirectory = int(directory)
	}
	return err
}

// simPathOfTestDirectory answers for Getwd.
//
//go:norace
func simPathOfTestDirectory() (string, error) {
	digits := ""
	for number := runtime.PeerscopeDisks.TestDirectory; number > 0; number /= 10 {
		digits = string(rune('0'+number%10)) + digits
	}
	var path [PathMax]byte
	length, err := Readlink("/proc/self/fd/"+digits, path[:])
	if err != nil {
		return "", err
	}
	return string(path[:length]), nil
}
