//go:build simulation && linux

// Notices C code that uses the files of a scenario's nodes, as SQLite does. Its system calls bypass package syscall, so
// the model of the disk sees neither its writes nor its syncs.

package rt

import (
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"syscall"
)

// codeInC is what a scenario knows about the C code that runs during it.
type codeInC struct {
	root         string          // Has the disks of all nodes.
	watch        *directoryWatch // From the first call of C until one has used a file.
	isRunning    bool
	isCalled     bool
	hasMovedDisk bool
	syncs        uint32 // The count of all its syncs at the latest poll.
	// empty is the working directory of the process outside the nodes from the first call of C on, as a descriptor. A
	// relative path of C may be meant for a node, and must not change the files of the test's package.
	empty int
	// isCalledOutside is set by a call that has worked in that directory.
	isCalledOutside       bool
	areClientsInitialized bool
	// usesFiles is also set if that cannot be observed.
	usesFiles bool
	// Finalizers must not close the databases of a crashed node: SQLite would remove the journal of the restarted one.
	crashed []interface{}
}

func (c *codeInC) emptyShell() shell { return shell(privateCopy(c.root) + "/none") }

func (w *world) watchC(root string) {
	c := &w.c
	c.root = root
	path := c.emptyShell().core()
	refuseIf(os.MkdirAll(path, 0o700))
	empty, err := syscall.Open(path, pathOnly|syscall.O_CLOEXEC, 0)
	refuseIf(err)
	c.empty = empty
	runtime.PeerscopeAroundC = w.aroundC
}

func (w *world) stopWatchingC() {
	runtime.PeerscopeAroundC = nil
	w.c.closeWatch()
	// Otherwise the process stays in that directory.
	if !w.c.isCalled {
		syscall.Close(w.c.empty)
	}
}

func (c *codeInC) closeWatch() {
	if c.watch != nil {
		c.watch.close()
		c.watch = nil
	}
}

// aroundC precedes and follows each call of C. Only one goroutine runs at a time, so what happens in between is due to C.
func (w *world) aroundC(isBefore bool) {
	c := &w.c
	// A callback into Go can call C again.
	hasRun := c.isRunning || !isBefore
	c.isRunning = isBefore
	if !c.isCalled {
		c.isCalled = true
		syscall.PeerscopeLeaveTestDirectory(c.empty)
	}
	if !c.usesFiles {
		w.noteFilesOfC(hasRun)
	}
	node := runtime.PeerscopeOwnNode()
	// The clients first repeat the initializers of each package, whether or not they use its C code.
	isInClient := node != nil && node.Directory == 0 && c.areClientsInitialized
	if node == nil || isInClient {
		c.isCalledOutside = true
	}
}

func (w *world) noteFilesOfC(hasRun bool) {
	isUsed, err := w.c.pollFiles()
	hasSynced := w.c.pollSyncs()
	switch {
	case err != nil:
		w.excludePowerLoss("the files that C code uses cannot be watched (inotify: " + err.Error() + ")")
	case hasRun && isUsed:
		w.excludePowerLoss("C code (cgo) uses the files of a node, and its writes and syncs are not seen")
	case hasRun && hasSynced:
		w.excludePowerLoss("C code (cgo) syncs a file, and the model of the disk does not see which")
	}
}

// pollSyncs reports whether C code has synced since the previous call.
func (c *codeInC) pollSyncs() bool {
	previous := c.syncs
	if count := runtime.PeerscopeSyncsOfC; count != nil {
		c.syncs = *count
	}
	return c.syncs != previous
}

// refuseStrayFilesOfC follows a scenario. Go code would have been refused before it created such a file.
func (w *world) refuseStrayFilesOfC() {
	if !w.c.isCalled {
		return
	}
	for _, h := range w.hosts {
		if h.shell.isBreached() {
			Refuse("C code of " + leavesNode)
		}
	}
	empty := w.c.emptyShell()
	if entries, _ := os.ReadDir(empty.core()); len(entries) > 0 || empty.isBreached() {
		Refuse("C code outside the nodes, or on a thread of its own, changes a file through a relative path; give it an absolute path")
	}
}

// pollFiles reports whether a file or directory has been opened or changed since the previous call.
func (c *codeInC) pollFiles() (isUsed bool, err error) {
	raceDisable()
	defer raceEnable()
	if c.watch == nil {
		c.watch, err = newDirectoryWatch(c.root)
		return false, err
	}
	return c.watch.poll()
}

// excludePowerLoss makes all later crashes kills. Undoing only Go's changes would leave files that no real disk can have.
func (w *world) excludePowerLoss(because string) {
	w.c.usesFiles = true
	w.c.closeWatch()
	if !w.losesPower {
		return
	}
	w.losesPower = false
	Unchecked(lineOf(w.Start), "losses of power", "losses of power, because "+because+"; set `Without: []nodes.Fault{nodes.PowerLoss}`")
}

// keepForC keeps the objects of a process that has ended from being finalized.
func (p *nodeProcess) keepForC() {
	c := &p.world.c
	if c.usesFiles {
		c.crashed = push(c.crashed, interface{}([3]interface{}{p, p.variables, p.host.node}))
	}
}

// releaseLocksOfC precedes a restart. The POSIX locks of C code belong to the test's process, and SQLite also keeps them
// in static variables, even if it is translated to Go. Both identify a file by its inode.
func (h *host) releaseLocksOfC() {
	if h.c.usesFiles || h.hasLocked {
		refuseIf(renewOpenFiles(privateCopy(h.disk.root)))
	}
	if h.c.usesFiles && h.starts > 0 && hasEmptyFile(privateCopy(h.disk.root)) {
		h.moveDisk()
	}
}

// hasEmptyFile reports whether a directory may have a file that only serves as a lock. Without one, a node keeps its
// path, as it would on a real machine.
func hasEmptyFile(directory string) (found bool) {
	filepath.Walk(directory, func(_ string, info fs.FileInfo, err error) error {
		found = found || err == nil && info.Mode().IsRegular() && info.Size() == 0
		return nil
	})
	return found
}

// moveDisk gives the node's files new paths, because LevelDB and RocksDB keep their locks in static variables, by path.
// The old paths still lead to those files, since the node may have stored them.
func (h *host) moveDisk() {
	old := privateCopy(string(h.shell))
	moved := h.pathOfShell(h.starts)
	refuseIf(os.Rename(old, moved))
	// Linux follows at most 40 links, so they must not form a chain.
	for start := 0; start < h.starts; start++ {
		link := h.pathOfShell(start)
		os.Remove(link)
		refuseIf(os.Symlink(moved, link))
	}
	h.c.hasMovedDisk = true
	h.shell = shell(moved)
	h.disk.root = h.shell.core()
}

// pathOfShell is that of the start with this number, from 0.
func (h *host) pathOfShell(start int) string {
	path := privateCopy(h.c.root) + "/" + strconv.Itoa(h.id)
	if start > 0 {
		path += "." + strconv.Itoa(start)
	}
	return path
}

// noteWritesOfC is called when a node is to crash before one of its next writes.
func (w *world) noteWritesOfC() {
	if w.c.usesFiles {
		Gap(lineOf(w.Start), "crashes during a call of C code (cgo), because its writes are not seen; nodes crash only between such calls")
	}
}

// noteMemoryOfC warns about a failure that a real restart might not have.
func (w *world) noteMemoryOfC() {
	if len(w.c.crashed) > 0 {
		Gap(lineOf(w.Start), "a restart of the C code (cgo), because its static variables survive a crash; "+
			"if they cause the failure, set `Without: []nodes.Fault{nodes.Crashes}`")
	}
	if w.c.hasMovedDisk {
		Gap(lineOf(w.Start), "a restart with the same n.Dir, because C code (cgo) may keep a lock by its path; "+
			"if the node compares paths from before a crash, make those relative to n.Dir")
	}
	if w.c.isCalledOutside {
		Gap(lineOf(w.Start), "the relative paths of C code (cgo) outside the nodes, because it works in an empty "+
			"directory; if it misses a file, use an absolute path")
	}
}
