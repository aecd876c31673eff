//go:build simulation && linux

// Follows a node's system calls on files. It crashes the node before one, or notes it in the model of the disk.

package rt

import (
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"time"
)

// fuse crashes a node before one of its next calls that change or sync a file.
type fuse struct {
	calls int
	// It only counts the calls after the next one that is no write and no sync. Those are rare, as for a snapshot.
	awaitsNewFile bool
	previous      *diskChange
}

// fileCall is a system call in progress.
type fileCall struct {
	host    *host
	change  *diskChange
	isEager bool // It is synced at once.
}

func onFileCall(call syscall.PeerscopeFileCall) func(result int, hasFailed bool) {
	if rec.isLocked() || call.Kind == "open" && call.Flags&(syscall.O_CREAT|syscall.O_TRUNC) == 0 {
		return nil
	}
	if call.Kind == "print" {
		recordOutput(call.Text)
		return nil
	}
	node, g := runtime.PeerscopeOwnNode(), Current()
	runtime.PeerscopeSetNode(nil)
	defer runtime.PeerscopeSetNode(node)
	raceDisable()
	defer raceEnable()
	h := hostOf(node)
	if call.Kind == "sync" {
		// The node can crash meanwhile.
		time.Sleep(h.disk.upTo(max(h.slowDisk, h.scaled(time.Millisecond))))
	}
	if !h.losesPower && h.fuse.calls <= 0 && !h.watchesPaths {
		return nil
	}
	c := h.changeOf(call)
	if c == nil {
		return nil
	}
	c.site, c.at = userSite(g), now()
	h.burnFuse(c)
	if c.kind == syncsFile {
		h.disk.sync(descriptorPath(call.Descriptor))
		return nil
	} else if !h.losesPower {
		return nil
	}
	target, isEager := c.path, c.origin() == h.keptOrigin
	if call.Descriptor >= 0 {
		target = descriptorPath(call.Descriptor)
		flags, _, _ := syscall.Syscall(syscall.SYS_FCNTL, uintptr(call.Descriptor), syscall.F_GETFL, 0)
		if isEager = isEager || flags&syscall.O_DSYNC != 0; c.kind == writesFile && flags&syscall.O_APPEND != 0 {
			c.offset = atEnd
		} else if c.offset < 0 {
			c.offset, _ = syscall.Seek(call.Descriptor, 0, 1)
		}
	}
	if h.disk.prepare(c, target) != nil {
		h.disk.syncAll() // What cannot be undone is kept, and so is all before it.
		return nil
	}
	return (&fileCall{h, c, isEager}).finish
}

func (call *fileCall) finish(result int, hasFailed bool) {
	defer runtime.PeerscopeSetNode(runtime.PeerscopeOwnNode())
	runtime.PeerscopeSetNode(nil)
	raceDisable()
	defer raceEnable()
	disk, c := &call.host.disk, call.change
	if hasFailed {
		c.discard()
		return
	} else if c.kind == writesFile {
		c.size = int64(result)
	}
	if disk.add(c); call.isEager {
		disk.syncFile(c.file)
	}
}

// changeOf returns nil for a call that changes nothing on the node's disk.
func (h *host) changeOf(call syscall.PeerscopeFileCall) *diskChange {
	c := &diskChange{kind: changeKind(call.Kind), offset: call.Offset, size: call.Size}
	if call.Kind == "sync-all" {
		h.disk.syncAll()
		return nil
	} else if call.Descriptor >= 0 {
		c.path, _ = os.Readlink(descriptorPath(call.Descriptor))
		if !h.disk.contains(c.path) {
			return nil
		}
		return c
	}
	c.path = realPath(call.Path, call.Kind == "open" || c.kind == truncatesFile)
	var old syscall.Stat_t
	exists := syscall.Lstat(c.path, &old) == nil
	switch isOpen := call.Kind == "open"; {
	case isOpen && !exists && call.Flags&syscall.O_CREAT != 0:
		c.kind = createsName
	case isOpen && exists && call.Flags&syscall.O_TRUNC != 0 && old.Size > 0:
		c.kind = truncatesFile
	case isOpen && old.Mode&syscall.S_IFMT == syscall.S_IFREG && !h.disk.contains(c.path):
	case isOpen, exists == (c.kind == createsName):
		return nil
	case c.kind == renames:
		if c.newPath = realPath(call.NewPath, false); h.disk.contains(c.path) != h.disk.contains(c.newPath) {
			h.disk.syncAll()
			return nil
		}
	}
	if h.disk.contains(c.path) {
		return c
	} else if c.path != "" && h.watchesPaths {
		h.watchesPaths = false
		Gap(userSite(Current()), "crashes during changes to "+c.path+", which also outlast the run; keep each node's files in n.Dir")
	}
	return nil
}

// realPath resolves the links in the directory of a path, and optionally at its end. It returns "" if that fails.
func realPath(path string, followsLast bool) string {
	const onlyPath = 0x200000 // O_PATH
	for len(path) > 1 && path[len(path)-1] == '/' {
		path = path[:len(path)-1]
	}
	directory, name := filepath.Split(path)
	if followsLast && syscall.Access(path, syscall.F_OK) == nil {
		directory, name = path, ""
	}
	descriptor, err := syscall.Open(directory, onlyPath|syscall.O_CLOEXEC, 0)
	if err != nil {
		return ""
	}
	defer syscall.Close(descriptor)
	directory, _ = os.Readlink(descriptorPath(descriptor))
	return filepath.Join(directory, name)
}

func (h *host) burnFuse(c *diskChange) {
	f := &h.fuse
	previous := f.previous
	if f.previous = c; f.awaitsNewFile {
		f.awaitsNewFile = c.kind == writesFile || c.kind == syncsFile
	} else if f.calls--; f.calls == 0 {
		raceEnable() // Package fmt shares its buffers.
		when := "before the " + h.disk.describe(c)
		if previous != nil && previous.kind != syncsFile && (c.kind == syncsFile || c.at-previous.at < uint64(time.Millisecond)) {
			when = "after the " + h.disk.describe(previous) + ", and " + when
			h.recordChange(previous, "interrupted")
		}
		h.recordPhase("node %d %s %s", h.id, h.crashVerb(), when)
		h.crash()
	}
}

func (h *host) recordChange(c *diskChange, fate string) {
	emitIn(Current(), h.process.scope, c.site, "fault", "what", "disk", "detail", "the "+h.disk.describe(c)+" is "+fate,
		"change", string(c.kind), "file", h.disk.shortName(c.path), "fate", fate, "origin", c.origin())
}

// losePower records the first lost change of each line.
func (h *host) losePower() {
	lost, err := h.disk.losePower(now(), h.tears)
	refuseIf(err)
	var seen table[bool]
	for _, c := range lost {
		if fate := "lost"; !seen.get(c.origin()) {
			if seen.put(c.origin(), true); c.kept > 0 {
				fate = "torn"
			}
			h.recordChange(c, fate)
		}
	}
}
