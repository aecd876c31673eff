//go:build simulation && linux

// Follows the system calls on the files of nodes. A call belongs to the node whose file it touches, whichever task makes it.

package rt

import (
	"os"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// watchedWorld is the running scenario.
var watchedWorld *world

// fileCall is a system call in progress.
type fileCall struct {
	*syscall.PeerscopeFileCall
	world  *world
	caller *host // nil for the clients and the test.
	owner  *host // Of the file; nil if that is on no node's disk.

	change     *diskChange // For the owner's log.
	gap        diskGap     // Recorded if the call succeeds. The change then cannot be undone.
	mapped     *dirtyFile
	otherOwner *host // Of the new name of a file that leaves its disk.
	isSynced   bool  // As with O_DSYNC.
}

func (w *world) watchFiles() {
	watchedWorld = w
	syscall.PeerscopeOnFileCall = onFileCall
	refuseIf(syscall.PeerscopeWatchFiles())
}

func (w *world) unwatchFiles() {
	syscall.PeerscopeUnwatchFiles()
	syscall.PeerscopeOnFileCall = nil
	for _, h := range w.hosts {
		h.disk.reset()
	}
}

// prepareDirectory precedes a start.
func (h *host) prepareDirectory() {
	defer runtime.PeerscopeBypassDisks(runtime.PeerscopeBypassDisks(true))
	// The node may have removed its directory.
	os.Mkdir(h.disk.data(), 0o700)
	h.releaseLocksOfC()
}

// emptyDirectory removes the files of a node that is down.
func (h *host) emptyDirectory() {
	defer runtime.PeerscopeBypassDisks(runtime.PeerscopeBypassDisks(true))
	h.disk.reset()
	refuseIf(os.RemoveAll(h.disk.data()))
}

func onFileCall(described *syscall.PeerscopeFileCall) func(result int, hasFailed bool) {
	w := watchedWorld
	caller := hostOf(runtime.PeerscopeOwnNode())
	if rec.isLocked() {
		return nil // The call is the recorder's.
	}
	if described.Kind == "print" {
		if caller != nil {
			recordOutput(described.Text)
		}
		return nil
	}
	defer runtime.PeerscopeBypassDisks(runtime.PeerscopeBypassDisks(true))
	raceDisable()
	defer raceEnable()
	w.noteUnseenSyncs()
	call := &fileCall{PeerscopeFileCall: described, world: w, caller: caller}
	call.begin()
	if call.change == nil && call.gap == "" && !call.isSynced {
		return nil
	}
	return call.finish
}

func (call *fileCall) begin() {
	// Resolving a path takes a descriptor. Without one, the program's own open fails and changes nothing.
	needsDescriptor := call.Path.Name != "" && call.Kind != "open"
	if needsDescriptor && haveDescriptorsRunOut() {
		Refuse("the nodes have run out of file descriptors; close unused files, or raise `ulimit -Hn`")
	}
	var file syscall.Stat_t
	switch call.Kind {
	case "write", "truncate", "allocate", "control", "map":
		if syscall.Fstat(call.Descriptor, &file) == nil && isRegular(&file) {
			call.beginOnDescriptor(&file)
		}
	case "sync":
		syscall.Fstat(call.Descriptor, &file)
		call.syncFile(pathOf(call.Descriptor), file.Ino)
	case "sync-mapping":
		call.syncFile(mappedFile(call.Address))
	case "unprotect":
		path, _ := mappedFile(call.Address)
		call.owner = call.world.ownerOf(path)
		// A file that has lost its name does not outlast a crash.
		if call.owner != nil && syscall.Stat(path, &file) == nil {
			call.beginMapping(path, &file)
		}
	case "sync-all":
		call.syncAll()
	case "open", "truncate-path":
		call.beginOpen()
	case "create", "remove":
		call.beginName()
	case "rename":
		call.beginRename()
	case "set-attributes":
		call.refuseStrayPath(call.Path, realTarget(call.Path.Directory, call.Path.Name))
	case "set-link-attributes":
		call.refuseStrayPath(call.Path, realEntry(call.Path.Directory, call.Path.Name))
	}
}

// ownerOf returns nil for a path that is on no node's disk.
func (w *world) ownerOf(path string) *host {
	for _, h := range w.hosts {
		if h.disk.contains(path) {
			return h
		}
	}
	return nil
}

const (
	leavesNode      = "a node changes a file outside its directory through a relative path; keep its files in that directory"
	pathWithoutNode = "a task outside the nodes changes a file through a relative path; give it an absolute path"
)

// refuseStrayPath ends the run before a relative path changes a file of the user's, or of another node.
func (call *fileCall) refuseStrayPath(given syscall.PeerscopePath, real string) {
	if real == "" || strings.HasPrefix(given.Name, "/") {
		return
	}
	startsHere := given.Directory == workingDirectory
	if h := call.caller; h != nil && !h.disk.contains(real) {
		// os.RemoveAll follows an absolute path with descriptors, and relative paths from those.
		startsInNode := startsHere || h.disk.contains(pathOf(given.Directory))
		goesUp := strings.Contains("/"+given.Name+"/", "/../")
		if startsInNode || goesUp {
			Refuse(leavesNode)
		}
	}
	if runtime.PeerscopeOwnNode() == nil && startsHere && call.world.ownerOf(real) == nil {
		Refuse(pathWithoutNode)
	}
}

// locate finds the owner of a path that the call changes, and reports whether there is one.
func (call *fileCall) locate(given syscall.PeerscopePath, real string) bool {
	call.refuseStrayPath(given, real)
	call.owner = call.world.ownerOf(real)
	if call.owner == nil && call.caller != nil {
		call.gap = gapOutside
	}
	return call.owner != nil
}

// isLogged reports whether a loss of power can undo a change of the node's files. Those of a node that is down stay.
func (h *host) isLogged() bool { return h.losesPower && h.isUp() }

// announce lets the owner crash before a change, and reports whether that must be logged.
func (call *fileCall) announce(c *diskChange) bool {
	h := call.owner
	mayCrash := h == call.caller && h.fuse.calls > 0
	if !mayCrash && !h.isLogged() {
		return false
	}
	c.site = userSite(Current())
	c.at = now()
	if h == call.caller {
		h.burnFuse(c)
	} else {
		// The task would survive the crash, and continue its work on the files of the next incarnation.
		h.recordDiskGap(gapOtherTask)
	}
	return h.isLogged()
}

func (call *fileCall) beginOnDescriptor(file *syscall.Stat_t) {
	path := pathOf(call.Descriptor)
	call.owner = call.world.ownerOf(path)
	if call.owner == nil {
		return
	}
	target := descriptorPath(call.Descriptor)
	switch call.Kind {
	case "write":
		call.beginWrite(path, file)
	case "truncate":
		call.beginTruncation(path, target, file, call.Offset)
	case "allocate":
		call.beginAllocation(path, file)
	case "control":
		call.beginUnknown(path, file)
	case "map":
		call.beginMapping(target, file)
	}
}

// beginMapping precedes a call after which a file can be written through memory.
func (call *fileCall) beginMapping(target string, file *syscall.Stat_t) {
	if call.owner.isLogged() {
		call.mapped = call.owner.disk.track(target, file)
		call.gap = gapMapped
	}
}

// beginUnknown precedes a call that may change the file in any way.
func (call *fileCall) beginUnknown(path string, file *syscall.Stat_t) {
	call.beginEdit(&diskChange{kind: writesFile, path: path}, descriptorPath(call.Descriptor), file)
	if call.change != nil {
		call.gap = gapUnknown
	}
}

func (call *fileCall) beginWrite(path string, file *syscall.Stat_t) {
	ownFlags, _, _ := syscall.Syscall(syscall.SYS_FCNTL, uintptr(call.Descriptor), syscall.F_GETFL, 0)
	flags := call.Flags | int(ownFlags)
	call.isSynced = flags&syscall.O_DSYNC != 0
	c := &diskChange{kind: writesFile, path: path, offset: call.Offset, size: call.Size}
	if flags&syscall.O_APPEND != 0 {
		c.offset = atEnd // In Linux, also that of pwrite.
	} else if c.offset < 0 {
		const fromHere = 1
		c.offset, _ = syscall.Seek(call.Descriptor, 0, fromHere)
	}
	call.injectIntoWrite(path, c.offset == atEnd || c.offset+c.size > file.Size)
	if call.Error != 0 {
		return
	}
	c.size = call.Size
	call.beginEdit(c, descriptorPath(call.Descriptor), file)
}

func (call *fileCall) beginTruncation(path, target string, file *syscall.Stat_t, size int64) {
	if size != file.Size {
		call.beginEdit(&diskChange{kind: truncatesFile, path: path, offset: size}, target, file)
	}
}

// beginAllocation treats fallocate as a truncation or as a write of zeros.
func (call *fileCall) beginAllocation(path string, file *syscall.Stat_t) {
	const keepsSize, punchesHole, zeroesRange = 0x1, 0x2, 0x10
	target := descriptorPath(call.Descriptor)
	end := call.Offset + call.Size
	if call.Flags&keepsSize != 0 && end > file.Size {
		end = file.Size
	}
	switch call.Flags &^ keepsSize {
	case 0:
		if end > file.Size {
			call.beginTruncation(path, target, file, end)
		}
	case punchesHole, zeroesRange:
		if end > call.Offset {
			call.beginEdit(&diskChange{kind: writesFile, path: path, offset: call.Offset, size: end - call.Offset}, target, file)
		}
	default:
		call.beginUnknown(path, file)
	}
}

func (call *fileCall) beginEdit(c *diskChange, target string, file *syscall.Stat_t) {
	if !call.announce(c) {
		return
	}
	call.gap = call.owner.disk.prepareEdit(c, target, file)
	if c.file != nil {
		call.change = c
	}
}

// beginOpen is also for a truncation by path.
func (call *fileCall) beginOpen() {
	if strings.HasPrefix(call.Path.Name, "/dev/std") {
		return // The standard output may lead to a regular file.
	}
	path := realTarget(call.Path.Directory, call.Path.Name)
	var file syscall.Stat_t
	if syscall.Stat(path, &file) != nil {
		if call.Flags&syscall.O_CREAT != 0 && call.locate(call.Path, path) {
			call.beginNames(&diskChange{kind: createsName, path: path})
		}
		return
	}
	if !isRegular(&file) || !call.locate(call.Path, path) {
		return
	}
	if call.Kind == "truncate-path" || call.Flags&syscall.O_TRUNC != 0 {
		call.beginTruncation(path, path, &file, call.Offset)
	}
}

func (call *fileCall) beginName() {
	c := &diskChange{kind: changeKind(call.Kind), path: realEntry(call.Path.Directory, call.Path.Name)}
	var file syscall.Stat_t
	exists := syscall.Lstat(c.path, &file) == nil
	willFail := exists == (c.kind == createsName)
	if !willFail && call.locate(call.Path, c.path) {
		call.beginNames(c)
	}
}

func (call *fileCall) beginRename() {
	const keepsExisting = 1 // RENAME_NOREPLACE
	c := &diskChange{kind: renames, isExchange: call.Flags&exchangesNames != 0}
	c.path = realEntry(call.Path.Directory, call.Path.Name)
	c.newPath = realEntry(call.NewPath.Directory, call.NewPath.Name)
	var moved, replaced syscall.Stat_t
	if c.newPath == "" || syscall.Lstat(c.path, &moved) != nil {
		return
	}
	if syscall.Lstat(c.newPath, &replaced) == nil && replaced.Ino == moved.Ino && replaced.Dev == moved.Dev {
		return // Both names stay.
	}
	call.locate(call.NewPath, c.newPath)
	newOwner := call.owner
	call.locate(call.Path, c.path)
	if call.owner != newOwner {
		call.otherOwner = newOwner
		if call.world.losesPower {
			call.gap = gapCrossing
		}
		return
	}
	if call.owner == nil {
		return
	}
	call.beginNames(c)
	if call.change != nil && call.Flags&^(keepsExisting|exchangesNames) != 0 {
		call.gap = gapUnknown
	}
}

func (call *fileCall) beginNames(c *diskChange) {
	if call.announce(c) {
		call.change = c
		call.gap = call.owner.disk.prepareNames(c)
	}
}

func (call *fileCall) finish(result int, hasFailed bool) {
	defer runtime.PeerscopeBypassDisks(runtime.PeerscopeBypassDisks(true))
	raceDisable()
	defer raceEnable()
	hasWrittenNothing := call.Kind == "write" && result == 0
	if hasFailed || hasWrittenNothing {
		if call.change != nil {
			call.change.discard()
		}
		return
	}
	if call.gap != "" {
		call.world.recordDiskGap(call.gap)
	}
	switch {
	case call.change != nil:
		call.log(result)
	case call.mapped != nil:
		call.mapped.isMapped = true
		call.mapped.setChanges(nil)
	case call.gap == gapCrossing:
		call.owner.noteCrossing()
		call.otherOwner.noteCrossing()
	}
	if call.isSynced {
		var file syscall.Stat_t
		syscall.Fstat(call.Descriptor, &file)
		call.syncFile(pathOf(call.Descriptor), file.Ino)
	}
}

func (call *fileCall) log(result int) {
	c := call.change
	disk := &call.owner.disk
	if call.Kind == "write" {
		c.shorten(int64(result))
	}
	if call.gap != "" {
		disk.addDurable(c)
		return
	}
	disk.add(c)
	if c.origin() != call.world.keptOrigin {
		return
	}
	if c.file != nil {
		disk.sync(c.file.inode, c.number)
	} else {
		disk.sync(noFile, c.number)
	}
}

// noteCrossing follows a rename into or out of the node's directory. That cannot be undone, so the names before it stay.
func (h *host) noteCrossing() {
	if h == nil {
		return
	}
	h.disk.keepNames(h.disk.changes)
	// What happens to a file while it is outside is not logged, and it may come back.
	found := survey(privateCopy(h.disk.root), h.disk.trash())
	h.disk.keepSharedFiles(found)
	found.restorePermissions()
}

// syncFile takes some time in a node. What other tasks change meanwhile is no part of the sync.
func (call *fileCall) syncFile(path string, inode uint64) {
	call.owner = call.world.ownerOf(path)
	h := call.owner
	if h == nil {
		call.caller.awaitDisk()
		return
	}
	upTo := h.disk.changes
	// Another task must not wait, because the node could crash meanwhile.
	if h == call.caller {
		h.awaitDisk()
	}
	call.announce(&diskChange{kind: syncsFile, path: path})
	if h == call.caller && h.diskError == syncFails && call.Kind == "sync" {
		call.failSync(path, inode)
		return
	}
	h.disk.sync(inode, upTo)
	h.recordSync(path)
	if h == call.caller && call.Kind == "sync" {
		call.repeatSyncError(path)
	}
}

// recordSync lets the analyzer check that a recognized Raft syncs before it replies. Only a loss of power requires that.
func (h *host) recordSync(path string) {
	s := h.rafts.servers[h.id]
	isRecognized := s.up && s.peer.has(PartTerm)
	mayLosePower := h.allows(Crashes) && h.allows(PowerLoss)
	if isRecognized && mayLosePower {
		g, name := Current(), strings.Trim(h.disk.shortName(path), "`")
		emitIn(g, s.peer.scope, userSite(g), "log", "msg", "syncs a file", "topic", "state", "synced_file", name)
	}
}

func (call *fileCall) syncAll() {
	if call.caller != nil {
		call.syncFile(call.caller.disk.data(), allFiles)
	} else if runtime.PeerscopeOwnNode() == nil {
		call.world.syncAllDisks()
	}
}

// syncAllDisks is for a task that belongs to no process, and so may work for any node.
func (w *world) syncAllDisks() {
	for _, h := range w.hosts {
		h.disk.syncAll()
	}
}

// awaitDisk does nothing for nil. The node can crash meanwhile.
func (h *host) awaitDisk() {
	if h != nil {
		time.Sleep(h.disk.upTo(max(h.slowDisk, h.scaled(time.Millisecond))))
	}
}

// noteUnseenSyncs precedes each use of the logs. The runtime can only set a flag for unix.Sync.
func (w *world) noteUnseenSyncs() {
	if runtime.PeerscopeDisks.TestHasSynced {
		runtime.PeerscopeDisks.TestHasSynced = false
		w.syncAllDisks()
	}
	for _, h := range w.hosts {
		if h.process != nil && h.process.simulated.HasSynced {
			h.process.simulated.HasSynced = false
			h.disk.syncAll()
		}
	}
}

func (w *world) recordDiskGap(gap diskGap) {
	key := hashString(string(gap))
	if !w.diskGaps.get(key) {
		w.diskGaps.put(key, true)
		Gap(userSite(Current()), string(gap))
	}
}
