//go:build linux

// The model of a node's disk. The node changes real files, and logs of what it has not synced let a loss of power undo
// that. docs/reference/nodes.md describes the model, and analyzer/tests/probes/disk keeps it equal to that of Rust.
// This file needs no simulation, so that plain tests can run it.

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
	// The logs of a node's files hold at most this many bytes.
	maxSaved = 8 << 20
	// What a change counts against that, apart from the bytes that it replaces.
	costOfChange = 128
	atEnd        = -1
	// No file has these inodes. A sync of the first one commits only the journal.
	noFile   = uint64(0)
	allFiles = ^uint64(0)
)

// diskGap says what a run has not checked. The empty one stands for none.
type diskGap string

const (
	gapOutside diskGap = "crashes during changes to files outside a node's directory, because only that directory is simulated; " +
		"keep each node's files in it"
	gapCrossing diskGap = "the loss of changes to a file that is moved or linked into or out of a node's directory, " +
		"because nothing outside it is ever undone; copy the file instead"
	gapMapped diskGap = "the loss of changes to a file with a writable, shared mapping, because writes to memory cannot be undone; " +
		"let the test use system calls to write it"
	gapTooLarge diskGap = "the loss of some changes to a file, because a node has replaced more than 8 MiB without a sync; " +
		"use smaller files in the test"
	gapUnknown diskGap = "the loss of changes by `ioctl`, `fallocate` or `renameat2`, because the model does not know their flags; " +
		"avoid those flags in the test"
	gapFailed diskGap = "the loss of some changes to a node's files, because they could not be saved or undone; " +
		"check `ulimit -n`, the free space, and that only the node changes them"
	gapOtherTask diskGap = "crashes during calls on a node's files by a task outside that node, because such a task outlives it; " +
		"start the task in the node"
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
	isExchange    bool  // Of a rename.
	site          *Site
	at            uint64
	number        uint64 // Its place among the changes of its disk, from 1.

	file          *dirtyFile // nil for a change of names.
	oldSize       int64
	oldBytes      []byte // From the offset on. Any other bytes that it has written below oldSize were zeros.
	saved         string // A link to the file whose name has gone.
	directoryMode uint32 // Of the directory whose name has gone, or 0.
	kept          int64  // How much of a torn write remains.
}

// dirtyFile has changes that were not synced, or is mapped. Its descriptor follows it through renames.
type dirtyFile struct {
	inode       uint64
	descriptor  int
	changes     []*diskChange
	truncations int   // How many of those are truncations.
	cost        int64 // See maxSaved.
	isMapped    bool  // Writes through a mapping are not seen, so no change of such a file can be undone.
}

type nodeDisk struct {
	dice
	root    string // Nothing outside it is ever changed.
	files   []*dirtyFile
	journal []*diskChange // The changes of names since any sync.
	changes uint64        // The number of the latest change.
	links   int
}

func (d *nodeDisk) data() string { return privateCopy(d.root) + "/data" }
func (d *nodeDisk) temp() string { return privateCopy(d.root) + "/tmp" }

// trash has the files whose removal is not durable yet.
func (d *nodeDisk) trash() string { return privateCopy(d.root) + trashSuffix }

const trashSuffix = ".removed"

func (d *nodeDisk) format() error {
	return errors.Join(os.MkdirAll(d.data(), 0o700), os.Mkdir(d.temp(), 0o700), os.Mkdir(d.trash(), 0o700))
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

func (d *nodeDisk) dirty(inode uint64) *dirtyFile {
	for _, f := range d.files {
		if f.inode == inode {
			return f
		}
	}
	return nil
}

// hasRoomFor reports whether the logs can take a change that replaces this many bytes.
func (d *nodeDisk) hasRoomFor(replaced int64) bool {
	total := replaced
	for _, f := range d.files {
		total += f.cost
	}
	return total <= maxSaved
}

// add notes a prepared change that has succeeded.
func (d *nodeDisk) add(c *diskChange) {
	d.changes++
	c.number = d.changes
	if c.file == nil {
		d.journal = push(d.journal, c)
	} else {
		c.file.add(c)
	}
}

func (f *dirtyFile) add(c *diskChange) {
	f.changes = push(f.changes, c)
	f.cost += costOfChange + int64(len(c.oldBytes))
	if c.kind == truncatesFile {
		f.truncations++
	}
}

func (f *dirtyFile) setChanges(changes []*diskChange) {
	f.changes = nil
	f.cost = 0
	f.truncations = 0
	for _, c := range changes {
		f.add(c)
	}
}

// addDurable notes a change that has succeeded, and cannot be undone. It is no sync: only what the order of its own log
// requires becomes durable with it.
func (d *nodeDisk) addDurable(c *diskChange) {
	d.add(c)
	switch {
	case c.file == nil:
		d.keepNames(c.number)
	case c.kind == truncatesFile:
		c.file.keepTruncations(c.number)
	default:
		c.file.keep(c.number)
	}
}

// sync makes the changes up to a number durable: those of one file, and those of all names and sizes, as a journaling
// file system does.
func (d *nodeDisk) sync(inode, upTo uint64) {
	d.keepNames(upTo)
	var stillDirty []*dirtyFile
	for _, f := range d.files {
		if inode == f.inode || inode == allFiles {
			f.keep(upTo)
		} else {
			f.keepTruncations(upTo)
		}
		if len(f.changes) > 0 || f.isMapped {
			stillDirty = push(stillDirty, f)
		} else {
			syscall.Close(f.descriptor)
		}
	}
	d.files = stillDirty
}

// dropWrites undoes the unsynced writes of a file, and reports whether there were any. Its truncations and its size stay.
func (d *nodeDisk) dropWrites(inode, at uint64) (hasDropped bool) {
	f := d.dirty(inode)
	if f == nil {
		return false
	}
	var before syscall.Stat_t
	if syscall.Fstat(f.descriptor, &before) != nil {
		return false
	}
	f.keepTruncations(d.changes)
	for log := recent(f.changes, at); len(log) > 0 && pop(&log).undo() == nil; {
		hasDropped = true
	}
	_ = syscall.Ftruncate(f.descriptor, before.Size) // A shorter file is only a harsher fault.
	f.setChanges(nil)
	return hasDropped
}

func (d *nodeDisk) syncAll() { d.sync(allFiles, d.changes) }

// reset makes everything durable at the end of a process, whose mappings end with it.
func (d *nodeDisk) reset() {
	for _, f := range d.files {
		f.isMapped = false
	}
	d.syncAll()
}

func (d *nodeDisk) keepNames(upTo uint64) {
	for len(d.journal) > 0 && d.journal[0].number <= upTo {
		d.journal[0].discard()
		d.journal = d.journal[1:]
	}
}

func (f *dirtyFile) keep(upTo uint64) {
	rest := f.changes
	for len(rest) > 0 && rest[0].number <= upTo {
		rest = rest[1:]
	}
	f.setChanges(rest)
}

// keepTruncations makes the size of the file durable, but not its data. If a write before a truncation is lost, the
// file has the new size, with the old bytes or zeros in place of that write.
func (f *dirtyFile) keepTruncations(upTo uint64) {
	if f.truncations == 0 {
		return
	}
	const unknown = -1
	size := int64(unknown)     // After the last of those truncations.
	smallest := int64(unknown) // The smallest size that one of them has set after the current change.
	var reversed []*diskChange
	for i := len(f.changes) - 1; i >= 0; i-- {
		c := f.changes[i]
		switch {
		case c.kind == truncatesFile && c.number <= upTo:
			if size == unknown {
				size = c.offset
			}
			if smallest == unknown || c.offset < smallest {
				smallest = c.offset
			}
		case size == unknown:
			reversed = push(reversed, c)
		case c.offset < smallest:
			c.shorten(smallest - c.offset)
			c.oldSize = size
			reversed = push(reversed, c)
		}
	}
	f.setChanges(nil)
	for len(reversed) > 0 {
		f.add(pop(&reversed))
	}
}

// shorten limits the size of a write.
func (c *diskChange) shorten(size int64) {
	if c.size > size {
		c.size = size
	}
	if int64(len(c.oldBytes)) > size {
		c.oldBytes = c.oldBytes[:size]
	}
}

// recent returns the end of a log that Linux need not have written back at this time.
func recent(log []*diskChange, at uint64) []*diskChange {
	for len(log) > 0 && log[0].at+writebackTime <= at {
		log = log[1:]
	}
	return log
}

// writeBack makes room in the logs.
func (d *nodeDisk) writeBack(at uint64) {
	for _, f := range d.files {
		f.setChanges(recent(f.changes, at))
	}
}

// chooseLost returns the end of a log that a loss of power undoes. Unless it tears, that is all that is recent.
func (d *nodeDisk) chooseLost(log []*diskChange, at uint64, tears bool) []*diskChange {
	log = recent(log, at)
	if !tears || len(log) == 0 {
		return log
	}
	count := d.below(len(log) + 1)
	if d.below(2) == 0 {
		count %= 3 // The last changes are the likeliest to be lost.
	}
	lost := log[len(log)-count:]
	if count > 0 && lost[0].kind == writesFile && lost[0].size > 0 {
		first := lost[0]
		end := (first.offset + int64(d.below(int(first.size)))) / sectorSize * sectorSize
		if end > first.offset {
			first.kept = end - first.offset
		}
	}
	return lost
}

// losePower undoes the end of each log, and returns those changes.
func (d *nodeDisk) losePower(at uint64, tears bool) (lost []*diskChange, gaps []diskGap) {
	defer d.reset()
	found := survey(privateCopy(d.root), d.trash())
	defer found.restorePermissions()
	if d.keepSharedFiles(found) {
		gaps = push(gaps, gapCrossing)
	}
	var logs [][]*diskChange
	for _, f := range d.files {
		logs = push(logs, f.changes)
	}
	for _, log := range push(logs, d.journal) {
		log = d.chooseLost(log, at, tears)
		// If a change cannot be undone, those before it stay too.
		remaining := len(log)
		for remaining > 0 && log[remaining-1].undo() == nil {
			remaining--
		}
		if remaining > 0 {
			gaps = push(gaps, gapFailed)
		}
		for _, c := range log[remaining:] {
			lost = push(lost, c)
		}
	}
	return lost, gaps
}

// keepSharedFiles makes the changes of each file durable that has a name outside the disk, and reports whether there were any.
func (d *nodeDisk) keepSharedFiles(found *diskSurvey) (hasKept bool) {
	for _, f := range d.files {
		if len(f.changes) > 0 && !found.hasAllNamesOf(f.descriptor) {
			f.setChanges(nil)
			hasKept = true
		}
	}
	return hasKept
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
