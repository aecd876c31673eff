// Gives the files that a simulated program writes a modification time from the virtual clock, in place of the kernel's.
//
// The time is stored in the file itself, so renames, hard links and Chtimes need no bookkeeping. Nothing here advances
// the clock or draws a random number, so it does not change the schedule.

package os

import (
	"internal/race"
	"runtime"
	"syscall"
	"time"
)

func simChooseClock() {
	runtime.PeerscopeChoose(runtime.PeerscopeClock)
	runtime.PeerscopeUseClock(runtime.PeerscopeReadsWall)
}

var (
	simStampedList, _ = syscall.Getenv("PEERSCOPE_STAMPED")
	simLastStamped    string
)

// simListStamped adds a path to the list of those that the peerscope command gives a real time again after the run.
//
//go:norace
func simListStamped(path string) {
	if simStampedList == "" || path == "" || path == simLastStamped || simIsOnNodeDisk(path) {
		return
	}
	simLastStamped = path
	// These calls must not order goroutines for the race detector.
	race.Disable()
	defer runtime.PeerscopeBypassDisks(runtime.PeerscopeBypassDisks(true))
	if fd, err := syscall.Open(simStampedList, syscall.O_WRONLY|syscall.O_CREAT|syscall.O_APPEND|syscall.O_CLOEXEC, 0o600); err == nil {
		syscall.Write(fd, []byte(simAbsolute(path)+"\x00"))
		syscall.Close(fd)
	}
	race.Enable()
}

// simIsOnNodeDisk reports whether a path is among the files of the caller's node, which do not outlast the run.
//
//go:norace
func simIsOnNodeDisk(path string) bool {
	node := runtime.PeerscopeOwnNode()
	if node == nil || node.Disk == "" {
		return false
	}
	return path[0] != '/' || len(path) >= len(node.Disk) && path[:len(node.Disk)] == node.Disk
}

// simStampIf stamps a regular file that has just been written.
func (f *File) simStampIf(isWritten bool) {
	if !isWritten || f.stdoutOrErr {
		return
	}
	f.pfd.RawControl(func(fd uintptr) {
		var stat syscall.Stat_t
		if syscall.Fstat(int(fd), &stat) == nil && stat.Mode&syscall.S_IFMT == syscall.S_IFREG {
			simListStamped(f.name)
			simSetTimes(fd, time.Now().UnixNano())
		}
	})
}

// simWatch returns a function that stamps the files and directories that have been created or modified since.
func simWatch(paths ...string) func() {
	if simWouldNotify() {
		return func() {}
	}
	before := make([]FileInfo, len(paths))
	for i, path := range paths {
		before[i], _ = statNolog(path)
	}
	return func() {
		// A stamp is not the program's change, so a scenario must not refuse its path.
		defer runtime.PeerscopeBypassDisks(runtime.PeerscopeBypassDisks(true))
		now := syscall.NsecToTimespec(time.Now().UnixNano())
		for i, path := range paths {
			after, err := statNolog(path)
			if err == nil && after.Mode().Type()&^ModeDir == 0 && (before[i] == nil || !after.ModTime().Equal(before[i].ModTime())) {
				simListStamped(path)
				syscall.UtimesNano(path, []syscall.Timespec{now, now})
			}
		}
	}
}

// simWouldNotify reports whether the program could see a stamp as a change to a file.
//
//go:norace
func simWouldNotify() bool { return runtime.PeerscopeWatchesFiles }

func simWatchIn(root string, paths ...string) func() {
	for i, path := range paths {
		paths[i] = root + "/" + path
	}
	return simWatch(paths...)
}

// simParent returns the directory that has the entry for path.
func simParent(path string) string {
	end := len(path)
	for end > 1 && path[end-1] == '/' {
		end--
	}
	for end > 0 && path[end-1] != '/' {
		end--
	}
	if end == 0 {
		return "."
	}
	return path[:end]
}

func simWithParents(path string) []string {
	if parent := simParent(path); parent != path {
		return append(simWithParents(parent), path)
	}
	return []string{path}
}
