//go:build simulation && linux

// Fails a call on a node's disk, and restarts a node that has stopped because of that.

package rt

import (
	"os"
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
	}
	for _, descriptor := range descriptorsOf(call.Descriptor) {
		swapSyncError(descriptor, true)
	}
	// This call reports the error, so a descriptor that is opened later does not get it.
	swapSyncError(call.Descriptor, false)
	h.noteDiskError(&diskChange{kind: syncsFile, path: path}, outcome)
}

// repeatSyncError reports a failed sync once to each descriptor of the file that was open then, as Linux does.
func (call *fileCall) repeatSyncError(path string) {
	if h := call.owner; h.process.hasDiskError && swapSyncError(call.Descriptor, false) {
		call.Error = syscall.EIO
		h.noteDiskError(&diskChange{kind: syncsFile, path: path}, "also fails with EIO")
	}
}

// swapSyncError sets whether a descriptor has yet to report an error, and returns whether it had to.
//
// As in Linux, that belongs to the open file: duplicates share it, and a reused number lacks it. So the kernel keeps it
// for us, as the signal for asynchronous I/O, which a file on a disk never sends.
func swapSyncError(descriptor int, isPending bool) (wasPending bool) {
	var signal uintptr
	if isPending {
		signal = uintptr(syscall.SIGIO)
	}
	old, _, _ := syscall.Syscall(syscall.SYS_FCNTL, uintptr(descriptor), syscall.F_GETSIG, 0)
	syscall.Syscall(syscall.SYS_FCNTL, uintptr(descriptor), syscall.F_SETSIG, signal)
	return old == uintptr(syscall.SIGIO)
}

// descriptorsOf returns all descriptors of the file that has this one.
func descriptorsOf(descriptor int) (all []int) {
	var file, other syscall.Stat_t
	syscall.Fstat(descriptor, &file)
	entries, _ := os.ReadDir("/proc/self/fd")
	for _, entry := range entries {
		number, _ := strconv.Atoi(entry.Name())
		if syscall.Fstat(number, &other) == nil && other.Dev == file.Dev && other.Ino == file.Ino {
			all = push(all, number)
		}
	}
	return all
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
