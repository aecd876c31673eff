//go:build simulation && linux

// Notices C code that uses the files of a scenario's nodes, as SQLite does. Its system calls bypass package syscall, so
// the model of the disk sees neither its writes nor its syncs.

package rt

import (
	"runtime"
)

// codeInC is what a scenario knows about the C code of its nodes and clients.
type codeInC struct {
	root      string          // Has the disks of all nodes.
	watch     *directoryWatch // From the first call of C until one has used a file.
	isRunning bool
	// usesFiles is also set if that cannot be observed.
	usesFiles bool
	// Finalizers must not close the databases of a crashed node: SQLite would remove the journal of the restarted one.
	crashed []interface{}
}

func (w *world) watchC(root string) {
	w.c.root = root
	runtime.PeerscopeAroundC = w.aroundC
}

func (w *world) stopWatchingC() {
	runtime.PeerscopeAroundC = nil
	if w.c.watch != nil {
		w.c.watch.close()
		w.c.watch = nil
	}
}

// aroundC precedes and follows each call of C. Only one goroutine runs at a time, so what happens in between is due to C.
func (w *world) aroundC(isBefore bool) {
	c := &w.c
	// A callback into Go can call C again.
	hasRun := c.isRunning || !isBefore
	c.isRunning = isBefore
	isUsed, err := c.pollFiles()
	if err != nil {
		w.excludePowerLoss("the files that C code uses cannot be watched (inotify: " + err.Error() + ")")
	} else if isUsed && hasRun {
		w.excludePowerLoss("C code (cgo) uses the files of a node, and its writes and syncs are not seen")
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
	w.stopWatchingC()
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
}
