// Reports the system calls with which a node of a scenario changes files, and gives it its working directory.

package syscall

import (
	"runtime"
	"unsafe"
)

// PeerscopeFileCall describes such a call. Its paths need not be clean.
type PeerscopeFileCall struct {
	Kind          string // open, write, truncate, create, rename, remove, sync, sync-all or print.
	Descriptor    int    // -1 if the call has a path instead.
	Path, NewPath string
	Flags         int
	Offset        int64 // Of a write, or -1 for the file's position. Of a truncation, the new size.
	Size          int64
	Text          string // The start of what is printed.
}

// PeerscopeOnFileCall precedes the call, and may block or never return. Its result, unless nil, follows the call.
var PeerscopeOnFileCall func(PeerscopeFileCall) func(result int, hasFailed bool)

// simNewerCalls has the numbers of syncfs, renameat2, copy_file_range and pwritev2, which this package lacks.
var simNewerCalls = map[string][4]uintptr{"amd64": {306, 316, 326, 328}, "arm64": {267, 276, 285, 287}}[runtime.GOARCH]

// simDirectory has descriptors of the process's working directory, or 0 for that of the test, and of the test's.
var simDirectory struct{ current, test int }

// simIsFileCall first moves the process to the caller's working directory. Only one goroutine runs at a time.
//
//go:nosplit
//go:norace
func simIsFileCall(trap, a1 uintptr) bool {
	node, directory := runtime.PeerscopeOwnNode(), 0
	if node == nil && simDirectory.current == 0 || a1 >= runtime.PeerscopeFirstSocket && a1 <= runtime.PeerscopeLastSocket {
		return false
	} else if node != nil {
		directory = node.Directory
	}
	usesDirectory := int(a1) == _AT_FDCWD || a1 > runtime.PeerscopeLastSocket // The latter may point to a path.
	if usesDirectory && directory != simDirectory.current {
		if simDirectory.current = directory; directory == 0 {
			directory = simDirectory.test
		}
		RawSyscall6(SYS_FCHDIR, uintptr(directory), 0, 0, 0, 0, 0)
	}
	return node != nil && node.Directory != 0 && simFilePointers(trap) >= 0
}

// PeerscopeNoteDirectory is called by a test before it starts its nodes.
//
//go:norace
func PeerscopeNoteDirectory() (err error) {
	simDirectory.test, err = Open(".", O_RDONLY|O_CLOEXEC, 0)
	return err
}

// simFilePointers has a bit for each argument that points to memory. It is -1 for a call that changes no file.
//
//go:nosplit
//go:norace
func simFilePointers(trap uintptr) int {
	switch trap {
	case SYS_FTRUNCATE, SYS_FALLOCATE, SYS_FSYNC, SYS_FDATASYNC, SYS_MSYNC, SYS_SYNC, SYS_FCHDIR, simNewerCalls[0]:
		return 0
	case SYS_TRUNCATE, SYS_CHDIR:
		return 0b0001
	case SYS_OPENAT, SYS_WRITE, SYS_PWRITE64, SYS_WRITEV, SYS_PWRITEV, SYS_MKDIRAT, SYS_UNLINKAT, simNewerCalls[3]:
		return 0b0010
	case SYS_SYMLINKAT:
		return 0b0101
	case SYS_RENAMEAT, SYS_LINKAT, simNewerCalls[1], simNewerCalls[2]:
		return 0b1010
	}
	return -1
}

// simFileArguments has the arguments as numbers and, where they are, as pointers.
type simFileArguments struct {
	numbers  [6]uintptr
	pointers [4]unsafe.Pointer
}

// simFileCall turns addresses into pointers before the stack can move.
//
//go:nosplit
//go:norace
func simFileCall(trap, a1, a2, a3, a4, a5, a6 uintptr) (r1, r2 uintptr, err Errno) {
	a := simFileArguments{numbers: [6]uintptr{a1, a2, a3, a4, a5, a6}}
	for i, mask := 0, simFilePointers(trap); mask > 0; i, mask = i+1, mask>>1 {
		if mask&1 != 0 {
			*(*uintptr)(unsafe.Pointer(&a.pointers[i&3])) = a.numbers[i&3]
		}
	}
	r1, err = a.execute(trap)
	return r1, 0, err
}

//go:norace
//go:noinline
func (a *simFileArguments) execute(trap uintptr) (result uintptr, err Errno) {
	node := runtime.PeerscopeOwnNode()
	switch trap {
	case simNewerCalls[2]:
		return ^uintptr(0), EXDEV // Go then copies the bytes itself.
	case SYS_CHDIR, SYS_FCHDIR:
		if result, err = a.call(trap); err == 0 {
			simDirectory.current = node.Directory
			node.Directory, _ = Open(".", O_RDONLY|O_CLOEXEC, 0)
			simDirectory.current = node.Directory
		}
		return result, err
	}
	call := a.describe(trap, node)
	after := PeerscopeOnFileCall(call)
	if call.Kind == "sync" {
		err = Errno(simSync(a.numbers[0]))
	} else if trap != SYS_SYNC && trap != SYS_MSYNC && trap != simNewerCalls[0] {
		result, err = a.call(trap)
	}
	if after != nil {
		after(int(result), err != 0)
	}
	return result, err
}

//go:nosplit
//go:norace
func (a *simFileArguments) call(trap uintptr) (result uintptr, err Errno) {
	n := &a.numbers
	for i := range a.pointers {
		if a.pointers[i] != nil {
			n[i] = uintptr(a.pointers[i])
		}
	}
	simIsFileCall(trap, n[0]) // The hook may have left the node's directory.
	result, _, err = RawSyscall6(trap, n[0], n[1], n[2], n[3], n[4], n[5])
	return result, err
}

//go:norace
//go:nocheckptr
func (a *simFileArguments) describe(trap uintptr, node *runtime.PeerscopeNode) PeerscopeFileCall {
	n, p := &a.numbers, &a.pointers
	onFile, onPath := PeerscopeFileCall{Descriptor: int(n[0]), Offset: -1}, PeerscopeFileCall{Descriptor: -1}
	switch {
	case trap == SYS_WRITE && n[0] <= 2:
		const longest = 400
		onFile.Kind, onFile.Text = "print", string(simBytes(p[1], min(n[2], longest)))
	case trap == SYS_WRITE, trap == SYS_PWRITE64:
		if onFile.Kind, onFile.Size = "write", int64(n[2]); trap == SYS_PWRITE64 {
			onFile.Offset = int64(n[3])
		}
	case trap == SYS_FTRUNCATE:
		onFile.Kind, onFile.Offset = "truncate", int64(n[1])
	case trap == SYS_FSYNC, trap == SYS_FDATASYNC:
		onFile.Kind = "sync"
	case trap == SYS_OPENAT:
		onPath.Kind, onPath.Path, onPath.Flags = "open", simPath(node, int(n[0]), p[1]), int(n[2])
	case trap == SYS_TRUNCATE:
		onPath.Kind, onPath.Path, onPath.Offset = "truncate", simPath(node, _AT_FDCWD, p[0]), int64(n[1])
	case trap == SYS_MKDIRAT:
		onPath.Kind, onPath.Path = "create", simPath(node, int(n[0]), p[1])
	case trap == SYS_SYMLINKAT:
		onPath.Kind, onPath.Path = "create", simPath(node, int(n[1]), p[2])
	case trap == SYS_LINKAT:
		onPath.Kind, onPath.Path = "create", simPath(node, int(n[2]), p[3])
	case trap == SYS_UNLINKAT:
		onPath.Kind, onPath.Path = "remove", simPath(node, int(n[0]), p[1])
	case trap == SYS_RENAMEAT, trap == simNewerCalls[1] && n[4] == 0:
		onPath.Kind, onPath.Path, onPath.NewPath = "rename", simPath(node, int(n[0]), p[1]), simPath(node, int(n[2]), p[3])
	default:
		// This includes the changes that the model of the disk cannot undo. A disk may always keep more than it must.
		onPath.Kind = "sync-all"
	}
	if onFile.Kind != "" {
		return onFile
	}
	return onPath
}

// simPath copies a C string, and makes it independent of the working directory.
//
//go:norace
//go:nocheckptr
func simPath(node *runtime.PeerscopeNode, directory int, name unsafe.Pointer) string {
	length := 0
	for name != nil && *(*byte)(unsafe.Add(name, length)) != 0 {
		length++
	}
	path := string(simBytes(name, uintptr(length)))
	if path == "" || path[0] == '/' {
		return path
	} else if directory == _AT_FDCWD {
		directory = node.Directory
	}
	for path = "/" + path; directory > 0; directory /= 10 {
		path = string(rune('0'+directory%10)) + path
	}
	return "/proc/self/fd/" + path
}
