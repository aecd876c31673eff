//go:build linux

// Saves what a change of a node's real files replaces, and puts it back.

package rt

import (
	"runtime"
	"strconv"
	"syscall"
	"unsafe"
)

// prepareEdit saves what a write or a truncation is about to replace. The target is a path to that regular file.
// After a gap, the change has no file if that has no log either.
func (d *nodeDisk) prepareEdit(c *diskChange, target string, old *syscall.Stat_t) diskGap {
	c.file = d.track(target, old)
	if c.file == nil {
		return gapFailed
	}
	if c.file.isMapped {
		return gapMapped
	}
	c.oldSize = old.Size
	if c.kind == writesFile && c.offset == atEnd {
		c.offset = old.Size
	}
	replaced := old.Size - c.offset
	if c.kind == writesFile && replaced > c.size {
		replaced = c.size
	}
	if replaced < 0 {
		replaced = 0
	}
	if !d.hasRoomFor(replaced) {
		d.writeBack(c.at)
	}
	if !d.hasRoomFor(replaced) {
		return gapTooLarge
	}
	c.oldBytes = make([]byte, replaced)
	if transfer(syscall.SYS_PREAD64, c.file.descriptor, c.oldBytes, c.offset) != nil {
		return gapFailed
	}
	return ""
}

// track returns nil if it cannot open the file.
func (d *nodeDisk) track(path string, file *syscall.Stat_t) *dirtyFile {
	if known := d.dirty(file.Ino); known != nil {
		return known
	}
	descriptor, err := syscall.Open(path, syscall.O_RDWR|syscall.O_CLOEXEC, 0)
	// A program can write to a read-only file through the descriptor that has created it.
	if err == syscall.EACCES && syscall.Chmod(path, file.Mode|0o600) == nil {
		descriptor, err = syscall.Open(path, syscall.O_RDWR|syscall.O_CLOEXEC, 0)
		syscall.Chmod(path, file.Mode)
	}
	if err != nil {
		return nil
	}
	f := &dirtyFile{inode: file.Ino, descriptor: descriptor}
	d.files = push(d.files, f)
	return f
}

// prepareNames saves what a creation, a removal or a rename is about to replace.
func (d *nodeDisk) prepareNames(c *diskChange) diskGap {
	replaced := c.path
	if c.kind == renames {
		replaced = c.newPath
	}
	var old syscall.Stat_t
	if c.kind == createsName || c.isExchange || syscall.Lstat(replaced, &old) != nil {
		return ""
	}
	if isDirectory(&old) {
		c.directoryMode = old.Mode
		return ""
	}
	d.links++
	saved := d.trash() + "/" + strconv.Itoa(d.links)
	if syscall.Link(replaced, saved) != nil {
		return gapFailed
	}
	c.saved = saved
	return ""
}

func (c *diskChange) discard() {
	if c.saved != "" {
		syscall.Unlink(privateCopy(c.saved))
	}
}

func (c *diskChange) undo() error {
	if c.file != nil {
		return c.undoEdit()
	}
	path := privateCopy(c.path)
	newPath := privateCopy(c.newPath)
	// A call that the model has not seen may have put a link to any other place on the way.
	if !isDirect(path) || c.kind == renames && !isDirect(newPath) {
		return syscall.ELOOP
	}
	switch {
	case c.kind == createsName:
		return removeName(path)
	case c.kind == removesName:
		return c.restore(path)
	case c.isExchange:
		return exchange(path, newPath)
	}
	if err := syscall.Rename(newPath, path); err != nil {
		return err
	}
	return c.restore(newPath)
}

func (c *diskChange) undoEdit() error {
	descriptor := c.file.descriptor
	size := c.oldSize
	if c.kept > 0 && c.offset+c.kept > size {
		size = c.offset + c.kept
	}
	next := c.offset + c.kept
	if int64(len(c.oldBytes)) > c.kept {
		if err := transfer(syscall.SYS_PWRITE64, descriptor, c.oldBytes[c.kept:], next); err != nil {
			return err
		}
		next = c.offset + int64(len(c.oldBytes))
	}
	end := c.offset + c.size
	if end > size {
		end = size
	}
	if err := writeZeros(descriptor, next, end); err != nil {
		return err
	}
	return syscall.Ftruncate(descriptor, size)
}

// restore gives a path back to what has had it before the change, if anything.
func (c *diskChange) restore(path string) error {
	if c.saved != "" {
		return syscall.Rename(privateCopy(c.saved), path)
	}
	if c.directoryMode == 0 {
		return nil
	}
	if err := syscall.Mkdir(path, 0o700); err != nil {
		return err
	}
	// The earlier changes in it are still to be undone.
	return syscall.Chmod(path, c.directoryMode|0o700)
}

// removeName leaves a directory that is not empty, because the model does not know where its files come from.
func removeName(path string) error {
	err := syscall.Unlink(path)
	if err == syscall.EISDIR {
		return syscall.Rmdir(path)
	}
	if err == syscall.ENOENT {
		return nil // A finalizer removes a temporary file unseen.
	}
	return err
}

const exchangesNames = 2 // RENAME_EXCHANGE

func exchange(path, other string) error {
	renameat2 := uintptr(316)
	if runtime.GOARCH == "arm64" {
		renameat2 = 276
	}
	first := []byte(path + "\x00")
	second := []byte(other + "\x00")
	// Both paths are absolute, so their directories do not matter.
	_, _, errno := syscall.Syscall6(renameat2, 0, uintptr(unsafe.Pointer(&first[0])), 0, uintptr(unsafe.Pointer(&second[0])), exchangesNames, 0)
	if errno != 0 {
		return errno
	}
	return nil
}

func writeZeros(descriptor int, start, end int64) error {
	const mostAtOnce = 1 << 16
	for ; start < end; start += mostAtOnce {
		count := end - start
		if count > mostAtOnce {
			count = mostAtOnce
		}
		if err := transfer(syscall.SYS_PWRITE64, descriptor, make([]byte, count), start); err != nil {
			return err
		}
	}
	return nil
}

// transfer reads or writes without showing the bytes to the race detector.
func transfer(trap uintptr, descriptor int, bytes []byte, offset int64) error {
	if len(bytes) == 0 {
		return nil
	}
	n, _, errno := syscall.Syscall6(trap, uintptr(descriptor), uintptr(unsafe.Pointer(&bytes[0])), uintptr(len(bytes)), uintptr(offset), 0, 0)
	if errno != 0 {
		return errno
	} else if int(n) < len(bytes) {
		return syscall.EIO
	}
	return nil
}
