//go:build simulation && linux

// Fails a call on a node's disk, and restarts a node that has stopped because of that.

package rt

import (
	"runtime"
	"strconv"
	"syscall"
)

// diskError says which of a node's next calls fails. The amount of a step counts from syncFails.
type diskError int

const (
	noDiskError diskError = iota
	syncFails
	writeFails
	writeIsShort // The write after it then fails.
	diskIsFull
)

func (h *host) armDiskError(step *planRule) bool {
	// The errors of a start are often those of the test's own set-up.
	if !h.canServe() {
		return false
	}
	recordStep(step, "a call on the disk of node %d will fail", h.id)
	h.diskError = min(syncFails+diskError(step.amount), diskIsFull)
	return true
}

// injectIntoWrite shortens or fails a write of the node's own task, if that is due.
func (call *fileCall) injectIntoWrite(path string, extendsFile bool) {
	h := call.owner
	if h != call.caller || h.diskError < writeFails {
		return
	}
	// Programs allocate their files in advance so that a full disk cannot tear a write.
	if h.diskError != writeFails && !extendsFile {
		return
	}
	change := &diskChange{kind: writesFile, path: path}
	switch {
	case h.diskError == writeFails:
		call.Error = syscall.EIO
		h.noteDiskError(change, "fails with EIO")
	case h.diskError == writeIsShort && call.CanBeShort && call.Size > 1:
		whole := call.Size
		call.Size /= 2
		h.noteDiskError(change, "writes only "+strconv.FormatInt(call.Size, 10)+" of "+strconv.FormatInt(whole, 10)+" bytes")
		h.diskError = diskIsFull
	default:
		call.Error = syscall.ENOSPC
		h.noteDiskError(change, "fails with ENOSPC")
	}
}

// failSync drops the file's unsynced writes. Linux marks their pages as clean, so no later sync writes them.
func (call *fileCall) failSync(path string, inode uint64) {
	h := call.owner
	call.Error = syscall.EIO
	outcome := "fails with EIO"
	if h.disk.dropWrites(inode, now()) {
		outcome += ", and the writes since the last sync are lost"
		h.process.failedSyncs = push(h.process.failedSyncs, failedSync{inode, []int{call.Descriptor}})
	}
	h.noteDiskError(&diskChange{kind: syncsFile, path: path}, outcome)
}

// failedSync has lost writes of a file.
type failedSync struct {
	inode uint64
	told  []int // The descriptors that have got the error.
}

// repeatSyncError reports lost writes once to each descriptor of their file, as Linux does.
func (call *fileCall) repeatSyncError(path string, inode uint64) {
	h := call.owner
	for i := range h.process.failedSyncs {
		failed := &h.process.failedSyncs[i]
		if failed.inode == inode && !failed.hasTold(call.Descriptor) {
			failed.told = push(failed.told, call.Descriptor)
			call.Error = syscall.EIO
		}
	}
	if call.Error != 0 {
		h.noteDiskError(&diskChange{kind: syncsFile, path: path}, "also fails with EIO")
	}
}

func (s *failedSync) hasTold(descriptor int) bool {
	for _, told := range s.told {
		if told == descriptor {
			return true
		}
	}
	return false
}

// noteDiskError does without package fmt, whose buffers the race detector must see.
func (h *host) noteDiskError(c *diskChange, outcome string) {
	h.diskError = noDiskError
	h.process.hasDiskError = true
	c.site = userSite(Current())
	text := "in node " + strconv.Itoa(h.id) + ", the " + h.disk.describe(c) + " " + outcome
	emitIn(Current(), h.driver.Scope, nil, "test.phase", "name", text)
}

// stopAfterDiskError precedes a panic, an exit or a fatal error. It does not return if that is a node's right answer to an
// error of its disk.
func stopAfterDiskError(site *Site, why string) {
	p := processOf(runtime.PeerscopeOwnNode())
	if p == nil || !p.hasDiskError {
		return
	}
	h := p.host
	emitIn(Current(), p.scope, site, "log", "msg", why, "level", "warn", "topic", "stop")
	runtime.PeerscopeSetNode(nil)
	h.recordPhase("node %d stops after that error, and %s", h.id, h.crashVerb())
	h.crash()
	select {} // The recorder may not know that a goroutine of a library belongs to the node.
}

func init() { runtime.PeerscopeOnProcessExit = stopAtExitOfDependency }

func stopAtExitOfDependency() {
	// The recorder itself exits only after it has closed the trace.
	if rec.open {
		stopAfterDiskError(messageSite(nil), "a dependency called os.Exit")
	}
}

// isInStart reports whether the caller runs the function Start of a node.
func isInStart() bool {
	h := hostOf(runtime.PeerscopeOwnNode())
	return h != nil && h.starter == getg()
}

// crashAfterDiskErrors precedes the recovery. A node may have stopped serving without ending its process.
func (w *world) crashAfterDiskErrors() {
	for _, h := range w.hosts {
		if h.isUp() && h.process.hasDiskError {
			w.recordPhase("node %d has had an error of its disk, so it %s and restarts", h.id, w.crashVerb())
			h.crash()
		}
	}
}
