//go:build linux

// Watches a tree of directories with inotify. It makes its system calls directly, so the simulator does not see them.

package rt

import (
	"syscall"
	"unsafe"
)

type directoryWatch struct {
	root       string
	descriptor uintptr
	buffer     [4096]byte
}

func newDirectoryWatch(root string) (*directoryWatch, error) {
	descriptor, _, errno := syscall.RawSyscall6(syscall.SYS_INOTIFY_INIT1, syscall.IN_NONBLOCK|syscall.IN_CLOEXEC, 0, 0, 0, 0, 0)
	if errno != 0 {
		return nil, errno
	}
	w := &directoryWatch{root: root, descriptor: descriptor}
	return w, w.addAll()
}

func closeDirectly(descriptor uintptr) {
	syscall.RawSyscall6(syscall.SYS_CLOSE, descriptor, 0, 0, 0, 0, 0)
}

func (w *directoryWatch) close() { closeDirectly(w.descriptor) }

// poll reports whether anything in the tree has been opened or changed since the previous call.
func (w *directoryWatch) poll() (isUsed bool, err error) {
	events := w.drain()
	const arrives = syscall.IN_CREATE | syscall.IN_MOVED_TO
	mayHaveNewDirectory := events&syscall.IN_ISDIR != 0 && events&arrives != 0
	if mayHaveNewDirectory || events&syscall.IN_Q_OVERFLOW != 0 {
		err = w.addAll()
	}
	return events != 0, err
}

// drain returns the union of the masks of all pending events.
func (w *directoryWatch) drain() (events uint32) {
	for {
		start := unsafe.Pointer(&w.buffer)
		length, _, errno := syscall.RawSyscall6(syscall.SYS_READ, w.descriptor, uintptr(start), uintptr(len(w.buffer)), 0, 0, 0)
		if errno != 0 {
			return events
		}
		for at := 0; at < int(length); {
			event := (*syscall.InotifyEvent)(unsafe.Pointer(&w.buffer[at]))
			events |= event.Mask
			at += syscall.SizeofInotifyEvent + int(event.Len)
		}
	}
}

func (w *directoryWatch) addAll() error {
	defer w.drain() // Listing a directory opens it.
	return w.add(privateCopy(w.root))
}

// add watches a directory and those below it. It ignores any other kind of file, and follows no symbolic link.
func (w *directoryWatch) add(path string) error {
	// Opening counts as a use, because a file can then be mapped, locked or synced without any further event.
	const events = syscall.IN_OPEN | syscall.IN_MODIFY | syscall.IN_CREATE | syscall.IN_DELETE | syscall.IN_MOVE
	const flags = syscall.IN_ONLYDIR | syscall.IN_DONT_FOLLOW
	name := unsafe.Pointer(&[]byte(path + "\x00")[0])
	_, _, errno := syscall.RawSyscall6(syscall.SYS_INOTIFY_ADD_WATCH, w.descriptor, uintptr(name), events|flags, 0, 0, 0)
	if errno == syscall.ENOTDIR {
		return nil
	}
	if errno != 0 {
		return errno
	}
	// The path is absolute, so the first argument is ignored.
	directory, _, errno := syscall.RawSyscall6(syscall.SYS_OPENAT, 0, uintptr(name), syscall.O_RDONLY|syscall.O_CLOEXEC, 0, 0, 0)
	if errno != 0 {
		return errno
	}
	defer closeDirectly(directory)
	buffer := make([]byte, len(w.buffer))
	for {
		length, _, errno := syscall.RawSyscall6(syscall.SYS_GETDENTS64, directory, uintptr(unsafe.Pointer(&buffer[0])), uintptr(len(buffer)), 0, 0, 0)
		if errno != 0 {
			return errno
		}
		if length == 0 {
			return nil
		}
		_, _, entries := syscall.ParseDirent(buffer[:length], -1, nil)
		for _, entry := range entries {
			if err := w.add(path + "/" + entry); err != nil {
				return err
			}
		}
	}
}
