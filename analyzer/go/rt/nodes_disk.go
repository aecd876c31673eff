//go:build linux

// The model of a node's disk. The node changes real files, and a log of what it has not synced lets a loss of power undo
// that. docs/reference/nodes.md describes the model. This file needs no simulation, so that plain tests can run it.

package rt

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	sectorSize = 512
	// Linux writes changes back after this time.
	writebackTime = uint64(30 * time.Second)
	// A change that replaces more bytes than this is never lost.
	maxUndoSize = 16 << 20
	atEnd       = -1
)

// dice is a stream of random numbers.
type dice uint64

func (d *dice) below(limit int) int {
	*d++
	return int(mix(uint64(*d), 0) % uint64(limit))
}

func (d *dice) upTo(limit time.Duration) time.Duration { return time.Duration(d.below(int(limit) + 1)) }

type changeKind string

const (
	writesFile    changeKind = "write"
	truncatesFile changeKind = "truncate"
	syncsFile     changeKind = "sync"
	createsName   changeKind = "create"
	renames       changeKind = "rename"
	removesName   changeKind = "remove"
)

// diskChange is one system call, with what undoes it.
type diskChange struct {
	kind          changeKind
	path, newPath string
	offset, size  int64 // The offset of a truncation is the new size.
	site          *Site
	at            uint64

	file         *dirtyFile // nil for a change of names.
	oldSize      int64
	oldBytes     []byte // From the offset on.
	saved        string // A link to the file whose name has gone.
	wasDirectory bool
	kept         int64 // How much of a torn write remains.
}

// dirtyFile has changes that were not synced. Its descriptor follows it through renames.
type dirtyFile struct {
	inode      uint64
	descriptor int
	changes    []*diskChange
	truncated  int // The number of those up to the last truncation.
}

type nodeDisk struct {
	dice
	root    string // Nothing outside it is ever changed.
	files   []*dirtyFile
	journal []*diskChange // The changes of names since any sync.
	links   int
}

func (d *nodeDisk) data() string { return privateCopy(d.root) + "/data" }
func (d *nodeDisk) temp() string { return privateCopy(d.root) + "/tmp" }

func (d *nodeDisk) format() error {
	return errors.Join(os.MkdirAll(d.data(), 0o700), os.Mkdir(d.temp(), 0o700), os.Mkdir(d.root+"/removed", 0o700))
}

func (d *nodeDisk) contains(path string) bool { return strings.HasPrefix(path+"/", d.root+"/") }

func descriptorPath(descriptor int) string { return "/proc/self/fd/" + strconv.Itoa(descriptor) }

// origin identifies the line of a change and its kind of file, from 1 to 1000. One call of a library can change many files.
func (c *diskChange) origin() uint64 {
	sum := hashString(c.site.Src)
	for _, letter := range filepath.Base(privateCopy(c.path)) {
		if letter < '0' || letter > '9' {
			sum = mix(sum, uint64(letter))
		}
	}
	return 1 + sum%1000
}

// shortName omits long numbers, which are random in the names of temporary files.
func (d *nodeDisk) shortName(path string) string {
	if path == d.data() {
		return "its directory"
	}
	const longestNumber = 5
	name, short, digits := filepath.Base(privateCopy(path)), "", ""
	for _, letter := range name + "/" {
		if '0' <= letter && letter <= '9' {
			digits += string(letter)
			continue
		} else if len(digits) > longestNumber {
			digits = "*"
		}
		short, digits = short+digits+string(letter), ""
	}
	return "`" + short[:len(short)-1] + "`"
}

func (d *nodeDisk) describe(c *diskChange) string {
	noun := string(c.kind) + " of "
	switch c.kind {
	case writesFile:
		noun = "write to "
	case truncatesFile:
		noun = "truncation of "
	case createsName:
		noun = "creation of "
	case removesName:
		noun = "removal of "
	}
	if c.site.Src == "" {
		return noun + d.shortName(c.path)
	}
	return noun + d.shortName(c.path) + " at " + privateCopy(c.site.Src)
}

// prepare saves what a change is about to replace. The target is a path to the file whose contents change.
func (d *nodeDisk) prepare(c *diskChange, target string) error {
	var old syscall.Stat_t
	if c.kind == renames {
		target = c.newPath
	}
	switch {
	case c.kind == writesFile || c.kind == truncatesFile:
		return d.saveContents(c, target)
	case c.kind == createsName || syscall.Lstat(target, &old) != nil:
	case c.path == c.newPath:
		return syscall.EINVAL
	case old.Mode&syscall.S_IFMT == syscall.S_IFDIR:
		c.wasDirectory = true
	default:
		d.links++
		c.saved = d.root + "/removed/" + strconv.Itoa(d.links)
		return syscall.Link(target, c.saved)
	}
	return nil
}

func (d *nodeDisk) saveContents(c *diskChange, target string) (err error) {
	var old syscall.Stat_t
	if syscall.Stat(target, &old) != nil || old.Mode&syscall.S_IFMT != syscall.S_IFREG {
		return syscall.EINVAL
	}
	if c.file = d.dirty(old.Ino); c.file == nil {
		c.file = &dirtyFile{inode: old.Ino}
		if c.file.descriptor, err = syscall.Open(target, syscall.O_RDWR|syscall.O_CLOEXEC, 0); err != nil {
			return err
		}
		d.files = push(d.files, c.file)
	}
	if c.oldSize = old.Size; c.offset == atEnd {
		c.offset = old.Size
	}
	replaced := old.Size - c.offset
	if c.kind == writesFile && replaced > c.size {
		replaced = c.size
	}
	if replaced > maxUndoSize {
		return syscall.EFBIG
	} else if replaced > 0 {
		c.oldBytes = make([]byte, replaced)
		return transfer(syscall.SYS_PREAD64, c.file.descriptor, c.oldBytes, c.offset)
	}
	return nil
}

// transfer reads or writes without showing the bytes to the race detector.
func transfer(trap uintptr, descriptor int, bytes []byte, offset int64) error {
	n, _, errno := syscall.Syscall6(trap, uintptr(descriptor), uintptr(dataWord(&bytes[0])), uintptr(len(bytes)), uintptr(offset), 0, 0)
	if errno != 0 {
		return errno
	} else if int(n) < len(bytes) {
		return syscall.EIO
	}
	return nil
}

func (d *nodeDisk) dirty(inode uint64) *dirtyFile {
	for _, f := range d.files {
		if f.inode == inode {
			return f
		}
	}
	return nil
}

// add notes a prepared change that has succeeded.
func (d *nodeDisk) add(c *diskChange) {
	if c.file == nil {
		d.journal = push(d.journal, c)
	} else if c.file.changes = push(c.file.changes, c); c.kind == truncatesFile {
		c.file.truncated = len(c.file.changes)
	}
}

func (c *diskChange) discard() {
	if c.saved != "" {
		syscall.Unlink(privateCopy(c.saved))
	}
}

func (d *nodeDisk) sync(path string) {
	var file syscall.Stat_t
	if len(d.files)+len(d.journal) > 0 && syscall.Stat(path, &file) == nil {
		d.syncFile(d.dirty(file.Ino))
	}
}

// syncFile also commits all changes of names and all truncations, as a journaling file system does. The file may be nil.
func (d *nodeDisk) syncFile(f *dirtyFile) {
	for len(d.journal) > 0 {
		pop(&d.journal).discard()
	}
	for _, other := range d.files {
		other.changes, other.truncated = other.changes[other.truncated:], 0
	}
	if f != nil {
		syscall.Close(f.descriptor)
		d.files = without(d.files, f)
	}
}

func (d *nodeDisk) syncAll() {
	for d.syncFile(nil); len(d.files) > 0; {
		d.syncFile(d.files[0])
	}
}

// losePower undoes the end of each log, and returns those changes. Unless it tears, it undoes all that is recent.
func (d *nodeDisk) losePower(at uint64, tears bool) (lost []*diskChange, err error) {
	defer d.syncAll()
	var logs [][]*diskChange
	for _, f := range d.files {
		logs = push(logs, f.changes)
	}
	for _, log := range push(logs, d.journal) {
		for len(log) > 0 && log[0].at+writebackTime <= at {
			log = log[1:]
		}
		if tears && len(log) > 0 {
			// The last changes are the likeliest to be lost.
			log = log[len(log)-d.below(len(log)+1)%(3<<(8*d.below(2))):]
		}
		if tears && len(log) > 0 && log[0].kind == writesFile && log[0].size > 0 {
			end := (log[0].offset + int64(d.below(int(log[0].size)))) / sectorSize * sectorSize
			if end > log[0].offset {
				log[0].kept = end - log[0].offset
			}
		}
		for i := range log {
			lost, err = push(lost, log[i]), errors.Join(err, log[len(log)-1-i].undo())
		}
	}
	return lost, err
}

func (c *diskChange) undo() (err error) {
	if c.file != nil {
		size := c.oldSize
		if c.kept > 0 && c.offset+c.kept > size {
			size = c.offset + c.kept
		}
		if int64(len(c.oldBytes)) > c.kept {
			err = transfer(syscall.SYS_PWRITE64, c.file.descriptor, c.oldBytes[c.kept:], c.offset+c.kept)
		}
		return errors.Join(err, syscall.Ftruncate(c.file.descriptor, size))
	}
	path := privateCopy(c.path)
	if c.kind == createsName {
		return os.RemoveAll(path) // A directory may still hold the file of a socket.
	} else if c.kind == renames {
		err, path = syscall.Rename(privateCopy(c.newPath), path), privateCopy(c.newPath)
	}
	if c.wasDirectory {
		return errors.Join(err, syscall.Mkdir(path, 0o700))
	} else if c.saved != "" {
		return errors.Join(err, syscall.Rename(privateCopy(c.saved), path))
	}
	return err
}

// unlockFiles releases the locks of a process that has ended. Its descriptors stay open, since finalizers close them.
func (d *nodeDisk) unlockFiles() {
	const setOpenFileLock = 37 // F_OFD_SETLK
	entries, _ := os.ReadDir("/proc/self/fd")
	for _, entry := range entries {
		descriptor, _ := strconv.Atoi(entry.Name())
		if path, _ := os.Readlink(descriptorPath(descriptor)); d.contains(path) {
			syscall.Flock(descriptor, syscall.LOCK_UN)
			syscall.FcntlFlock(uintptr(descriptor), setOpenFileLock, &syscall.Flock_t{Type: syscall.F_UNLCK})
		}
	}
}
