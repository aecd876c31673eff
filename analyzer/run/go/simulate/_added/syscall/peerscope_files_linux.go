// Reports the system calls that change or sync files while a scenario runs, and changes the working directory for it.

package syscall

import (
	"runtime"
	"unsafe"
)

// PeerscopePath is a path as a system call gets it.
type PeerscopePath struct {
	Directory int // A descriptor, or AT_FDCWD.
	Name      string
}

func (p PeerscopePath) needsWorkingDirectory() bool {
	return p.Directory == _AT_FDCWD && p.Name != "" && p.Name[0] != '/'
}

// PeerscopeFileCall describes such a call.
type PeerscopeFileCall struct {
	// With a descriptor: write, truncate, allocate, control, map, sync or print. With a path: open, truncate-path, create,
	// rename, remove, set-attributes or set-link-attributes. With neither: sync-all, sync-mapping or unprotect.
	Kind          string
	Descriptor    int
	Path, NewPath PeerscopePath
	Flags         int   // Those of open, fallocate or renameat2. A write has those of open that apply to it alone.
	Offset        int64 // Of a write, or -1 for the file's position. Of a truncation, the new size.
	Size          int64
	Address       uintptr // In a mapping.
	Text          string  // The start of what is printed.

	CanBeShort bool  // The hook may lower the Size of this write.
	Error      Errno // The hook sets it to fail a write or a sync.
}

// PeerscopeOnFileCall precedes the call, and may block or never return. Its result, unless nil, follows the call.
var PeerscopeOnFileCall func(*PeerscopeFileCall) func(result int, hasFailed bool)

const (
	simFchmodat2 = 452      // On all architectures.
	simPathOnly  = 0x200000 // O_PATH
)

// PeerscopeWatchFiles is called by a test before it starts its nodes.
//
//go:norace
func PeerscopeWatchFiles() error {
	disks := &runtime.PeerscopeDisks
	// An earlier scenario that has called C leaves the descriptor open.
	if disks.EmptyDirectory == 0 {
		directory, err := Open(".", simPathOnly|O_CLOEXEC, 0)
		if err != nil {
			return err
		}
		disks.TestDirectory = directory
		disks.Entered = directory
	}
	disks.Enter = simEnter
	return nil
}

// PeerscopeUnwatchFiles is called by that test after their end.
//
//go:norace
func PeerscopeUnwatchFiles() {
	disks := &runtime.PeerscopeDisks
	if disks.Enter != nil && disks.EmptyDirectory == 0 {
		Close(disks.TestDirectory)
	}
	disks.Enter = nil
}

// simNowhere is a directory in which no file can be created.
var simNowhere = [...]byte{'/', 'p', 'r', 'o', 'c', '/', 's', 'e', 'l', 'f', 0}

//go:nosplit
//go:norace
func simEnter(directory int) {
	if _, _, err := RawSyscall6(SYS_FCHDIR, uintptr(directory), 0, 0, 0, 0, 0); err != 0 {
		// A node can lose the permission to enter its directory. It must not get that of the test instead.
		RawSyscall6(SYS_CHDIR, uintptr(unsafe.Pointer(&simNowhere)), 0, 0, 0, 0, 0)
	}
}

// simKeepDirectory follows a change of the working directory, which concerns only the caller's node.
//
//go:norace
func simKeepDirectory() {
	disks := &runtime.PeerscopeDisks
	own := &disks.TestDirectory
	if node := runtime.PeerscopeOwnNode(); node != nil {
		own = &node.Directory
	}
	directory, err := Open(".", simPathOnly|O_CLOEXEC, 0)
	if err != nil {
		simRefuse("the working directory of a node cannot be opened: " + err.Error())
	}
	if *own != 0 {
		Close(*own)
	}
	*own = directory
	disks.Entered = directory
}

//go:nosplit
//go:norace
func simIsFileCall(trap, a1, a2 uintptr) bool {
	isOnSocket := a1 >= runtime.PeerscopeFirstSocket && a1 <= runtime.PeerscopeLastSocket
	const passesData = 1 << 30 // _IOC_WRITE. Requests that only ask, and those of terminals, lack it.
	if isOnSocket || trap == SYS_IOCTL && a2&passesData == 0 {
		return false
	}
	if (trap == SYS_CHDIR || trap == SYS_FCHDIR) && simIsAway() {
		return true
	}
	// The finalizers of a node's objects can run after its scenario too.
	if simProcesses != nil && runtime.PeerscopeIsFinalizer() {
		return simFilePointers(trap) > 0
	}
	return runtime.PeerscopeUsesDisks() && simFilePointers(trap) >= 0
}

// simNoteLock precedes each system call while there are nodes.
//
//go:nosplit
//go:norace
func simNoteLock(trap, command uintptr) {
	isLock := trap == SYS_FCNTL && (command == F_SETLK || command == F_SETLKW)
	if !isLock {
		return
	}
	if node := runtime.PeerscopeOwnNode(); node != nil {
		node.HasLocked = true
	}
}

// simFilePointers has a bit for each argument that points to memory. It is -1 for a call that changes no file.
//
//go:nosplit
//go:norace
func simFilePointers(trap uintptr) int {
	switch trap {
	case SYS_FTRUNCATE, SYS_FALLOCATE, SYS_FSYNC, SYS_FDATASYNC, SYS_MMAP, SYS_MSYNC, SYS_SYNC, simSyncfs, SYS_FCHDIR, SYS_MPROTECT:
		return 0
	case SYS_IOCTL:
		return 0b0100 // Or a number; see simFileCall.
	case SYS_TRUNCATE, SYS_CHDIR, simOpen, simCreat, simMkdir, simMknod, simUnlink, simRmdir, simChmod, simChown, simLchown:
		return 0b0001
	case SYS_WRITE, SYS_PWRITE64, SYS_WRITEV, SYS_PWRITEV, simPwritev2:
		return 0b0010
	case SYS_OPENAT, SYS_MKDIRAT, SYS_MKNODAT, SYS_UNLINKAT, SYS_FCHMODAT, simFchmodat2, SYS_FCHOWNAT:
		return 0b0010
	case simLink, simSymlink, simRename, simUtime, simUtimes, SYS_REMOVEXATTR, SYS_LREMOVEXATTR:
		return 0b0011
	case SYS_SETXATTR, SYS_LSETXATTR:
		return 0b0111
	case SYS_SENDFILE:
		return 0b0100
	case SYS_SYMLINKAT:
		return 0b0101
	case simOpenat2, SYS_UTIMENSAT, simFutimesat:
		return 0b0110
	case SYS_RENAMEAT, simRenameat2, SYS_LINKAT, simCopyFileRange, SYS_SPLICE:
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
		// The runtime takes a small number in a pointer for a corrupt stack. FICLONE passes a descriptor.
		const lowestAddress = 4096
		if mask&1 != 0 && a.numbers[i&3] >= lowestAddress {
			*(*uintptr)(unsafe.Pointer(&a.pointers[i&3])) = a.numbers[i&3]
		}
	}
	r1, err = a.execute(trap)
	return r1, 0, err
}

//go:norace
//go:noinline
func (a *simFileArguments) execute(trap uintptr) (result uintptr, err Errno) {
	if runtime.PeerscopeIsFinalizer() {
		// Its working directory is that of whichever task has run last.
		if call := a.describe(trap); call.Path.needsWorkingDirectory() || call.NewPath.needsWorkingDirectory() {
			simRefuse("a finalizer changes a file through a relative path, which may be meant for a node; give it an absolute path")
		}
		return a.call(trap)
	}
	switch trap {
	case SYS_CHDIR, SYS_FCHDIR:
		if simIsAway() {
			if err = a.changeTestDirectory(trap); err != 0 {
				return ^uintptr(0), err
			}
			return 0, 0
		}
		result, err = a.call(trap)
		if err == 0 {
			simKeepDirectory()
		}
		return result, err
	case SYS_FSYNC, SYS_FDATASYNC, SYS_MSYNC, SYS_SYNC, simSyncfs:
		err = a.sync(trap)
		if err != 0 {
			return ^uintptr(0), err
		}
		return 0, 0
	}
	call := a.describe(trap)
	if call.Kind == "" {
		return a.call(trap)
	}
	call.CanBeShort = call.Kind == "write" && (trap == SYS_WRITE || trap == SYS_PWRITE64)
	after := PeerscopeOnFileCall(&call)
	if call.Error != 0 {
		return ^uintptr(0), call.Error
	}
	if call.CanBeShort {
		a.numbers[2] = uintptr(call.Size)
	}
	result, err = a.call(trap)
	if after != nil {
		after(int(result), err != 0)
	}
	return result, err
}

// sync fails where the kernel would, but does not wait for the real disk.
//
//go:norace
func (a *simFileArguments) sync(trap uintptr) Errno {
	n := &a.numbers
	call := PeerscopeFileCall{Kind: "sync-all"}
	switch trap {
	case SYS_MSYNC:
		flags := n[2]
		waits := flags&MS_SYNC != 0 && flags&MS_ASYNC == 0
		if waits {
			flags = flags&^MS_SYNC | MS_ASYNC // With this flag, Linux only checks the arguments.
		}
		_, _, err := RawSyscall6(SYS_MSYNC, n[0], n[1], flags, 0, 0, 0)
		if err != 0 || !waits {
			return err
		}
		call = PeerscopeFileCall{Kind: "sync-mapping", Address: n[0]}
	case simSyncfs:
		if !simIsOpen(n[0]) {
			return EBADF
		}
	case SYS_FSYNC, SYS_FDATASYNC:
		if !simIsOpen(n[0]) {
			return EBADF
		}
		if err := simSync(n[0]); err != 0 {
			return Errno(err)
		}
		call = PeerscopeFileCall{Kind: "sync", Descriptor: a.descriptor(0)}
	}
	PeerscopeOnFileCall(&call)
	return call.Error
}

//go:norace
func simIsOpen(descriptor uintptr) bool {
	flags, _, err := RawSyscall6(SYS_FCNTL, descriptor, F_GETFL, 0, 0, 0, 0)
	return err == 0 && flags&simPathOnly == 0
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
	// A write to a full pipe blocks. The monitor notices that only in a goroutine that has announced its call.
	runtime_entersyscall()
	result, _, err = RawSyscall6(trap, n[0], n[1], n[2], n[3], n[4], n[5])
	runtime_exitsyscall()
	return result, err
}

// describe returns no Kind if the call cannot change a file with these arguments.
//
//go:norace
//go:nocheckptr
func (a *simFileArguments) describe(trap uintptr) PeerscopeFileCall {
	const atPosition = -1
	n := &a.numbers
	switch trap {
	case SYS_WRITE:
		if n[0] <= 2 {
			const longest = 400
			return PeerscopeFileCall{Kind: "print", Text: string(simBytes(a.pointers[1], min(n[2], longest)))}
		}
		return simWrite(a.descriptor(0), atPosition, int64(n[2]))
	case SYS_PWRITE64:
		return simWrite(a.descriptor(0), int64(n[3]), int64(n[2]))
	case SYS_WRITEV:
		return simWrite(a.descriptor(0), atPosition, a.vectorSize())
	case SYS_PWRITEV:
		return simWrite(a.descriptor(0), int64(n[3]), a.vectorSize())
	case simPwritev2:
		call := simWrite(a.descriptor(0), int64(n[3]), a.vectorSize())
		call.Flags = simAsOpenFlags(n[5])
		return call
	case SYS_SENDFILE:
		return simWrite(a.descriptor(0), atPosition, int64(n[3]))
	case simCopyFileRange, SYS_SPLICE:
		if offset := (*int64)(a.pointers[3]); offset != nil {
			return simWrite(a.descriptor(2), *offset, int64(n[4]))
		}
		return simWrite(a.descriptor(2), atPosition, int64(n[4]))
	case SYS_FTRUNCATE:
		return PeerscopeFileCall{Kind: "truncate", Descriptor: a.descriptor(0), Offset: int64(n[1])}
	case SYS_FALLOCATE:
		return PeerscopeFileCall{Kind: "allocate", Descriptor: a.descriptor(0), Flags: int(n[1]), Offset: int64(n[2]), Size: int64(n[3])}
	case SYS_MMAP:
		if n[2]&PROT_WRITE != 0 && n[3]&MAP_SHARED != 0 && n[3]&MAP_ANON == 0 {
			return PeerscopeFileCall{Kind: "map", Descriptor: a.descriptor(4)}
		}
	case SYS_MPROTECT:
		if n[2]&PROT_WRITE != 0 {
			return PeerscopeFileCall{Kind: "unprotect", Address: n[0]}
		}
	case SYS_IOCTL:
		return PeerscopeFileCall{Kind: "control", Descriptor: a.descriptor(0)}
	case SYS_TRUNCATE:
		return PeerscopeFileCall{Kind: "truncate-path", Path: a.path(0), Offset: int64(n[1])}
	case SYS_OPENAT:
		return simOpening(a.pathAt(0), int(n[2]))
	case simOpenat2:
		if flags := (*uint64)(a.pointers[2]); flags != nil {
			return simOpening(a.pathAt(0), int(*flags))
		}
	case simOpen:
		return simOpening(a.path(0), int(n[1]))
	case simCreat:
		return simOpening(a.path(0), O_WRONLY|O_CREAT|O_TRUNC)
	case SYS_MKDIRAT, SYS_MKNODAT:
		return PeerscopeFileCall{Kind: "create", Path: a.pathAt(0)}
	case SYS_SYMLINKAT:
		return PeerscopeFileCall{Kind: "create", Path: a.pathAt(1)}
	case SYS_LINKAT:
		return PeerscopeFileCall{Kind: "create", Path: a.pathAt(2)}
	case simMkdir, simMknod:
		return PeerscopeFileCall{Kind: "create", Path: a.path(0)}
	case simLink, simSymlink:
		return PeerscopeFileCall{Kind: "create", Path: a.path(1)}
	case SYS_UNLINKAT:
		return PeerscopeFileCall{Kind: "remove", Path: a.pathAt(0)}
	case simUnlink, simRmdir:
		return PeerscopeFileCall{Kind: "remove", Path: a.path(0)}
	case SYS_RENAMEAT:
		return PeerscopeFileCall{Kind: "rename", Path: a.pathAt(0), NewPath: a.pathAt(2)}
	case simRenameat2:
		return PeerscopeFileCall{Kind: "rename", Path: a.pathAt(0), NewPath: a.pathAt(2), Flags: int(n[4])}
	case simRename:
		return PeerscopeFileCall{Kind: "rename", Path: a.path(0), NewPath: a.path(1)}
	case SYS_FCHMODAT, simFutimesat:
		return simSetting(a.pathAt(0), 0)
	case simFchmodat2, SYS_UTIMENSAT:
		return simSetting(a.pathAt(0), n[3])
	case SYS_FCHOWNAT:
		return simSetting(a.pathAt(0), n[4])
	case simChmod, simChown, simUtime, simUtimes, SYS_SETXATTR, SYS_REMOVEXATTR:
		return simSetting(a.path(0), 0)
	case simLchown, SYS_LSETXATTR, SYS_LREMOVEXATTR:
		return simSetting(a.path(0), _AT_SYMLINK_NOFOLLOW)
	}
	return PeerscopeFileCall{}
}

func simSetting(path PeerscopePath, flags uintptr) PeerscopeFileCall {
	if path.Name == "" {
		return PeerscopeFileCall{} // The call is on a descriptor, as futimens is.
	}
	if flags&_AT_SYMLINK_NOFOLLOW != 0 {
		return PeerscopeFileCall{Kind: "set-link-attributes", Path: path}
	}
	return PeerscopeFileCall{Kind: "set-attributes", Path: path}
}

func simWrite(descriptor int, offset, size int64) PeerscopeFileCall {
	return PeerscopeFileCall{Kind: "write", Descriptor: descriptor, Offset: offset, Size: size}
}

func simOpening(path PeerscopePath, flags int) PeerscopeFileCall {
	if flags&(O_WRONLY|O_RDWR|O_CREAT|O_TRUNC) == 0 {
		return PeerscopeFileCall{}
	}
	return PeerscopeFileCall{Kind: "open", Path: path, Flags: flags}
}

// simAsOpenFlags converts the flags of pwritev2.
func simAsOpenFlags(flags uintptr) (converted int) {
	const syncs = 0x2 | 0x4 // RWF_DSYNC and RWF_SYNC
	const appends = 0x10    // RWF_APPEND
	if flags&syncs != 0 {
		converted |= O_DSYNC
	}
	if flags&appends != 0 {
		converted |= O_APPEND
	}
	return converted
}

//go:norace
func (a *simFileArguments) descriptor(index int) int { return int(int32(a.numbers[index])) }

//go:norace
//go:nocheckptr
func (a *simFileArguments) vectorSize() (size int64) {
	const mostParts = 1024 // With more, the call fails.
	if a.pointers[1] == nil || a.numbers[2] > mostParts {
		return 0
	}
	for _, part := range unsafe.Slice((*Iovec)(a.pointers[1]), a.numbers[2]) {
		size += int64(part.Len)
	}
	return size
}

// path copies the argument with this index, which starts from the working directory.
//
//go:norace
//go:nocheckptr
func (a *simFileArguments) path(index int) PeerscopePath {
	var name []byte
	for next := a.pointers[index]; next != nil && *(*byte)(next) != 0; next = unsafe.Add(next, 1) {
		name = append(name, *(*byte)(next))
	}
	return PeerscopePath{_AT_FDCWD, string(name)}
}

// pathAt is for a directory at this index, and a path after it.
//
//go:norace
func (a *simFileArguments) pathAt(index int) PeerscopePath {
	return PeerscopePath{a.descriptor(index), a.path(index + 1).Name}
}
