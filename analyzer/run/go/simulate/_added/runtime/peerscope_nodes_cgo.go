// Observes the calls of C during a scenario. A goroutine outside the nodes may work for any of them.

package runtime

import "unsafe"

// PeerscopeAroundC is set by a scenario. It precedes and follows each such call.
var PeerscopeAroundC func(isBefore bool)

// PeerscopeSyncsOfC counts the syncs that C code has made. It is nil in a program without cgo.
var PeerscopeSyncsOfC *uint32

//go:nosplit
func simAroundC(isBefore bool) {
	if PeerscopeAroundC != nil && getg().sim.isUser {
		PeerscopeAroundC(isBefore)
	}
}

// No other goroutine runs during a call of C, so the wait would end in a timeout that a real run does not have.
const simSleepsInC = "C code of a node sleeps, as SQLite does while another connection holds a lock; " +
	"use one connection, as with db.SetMaxOpenConns(1)"

// simNodeSleepsInC is called by the monitor.
func simNodeSleepsInC() (yes bool) {
	forEachGRace(func(gp *g) {
		mp := gp.m
		if gp.sim.node != nil && mp != nil && mp.incgo && simIsAsleep(mp.procid) {
			yes = true
		}
	})
	return yes
}

// simIsAsleep reports whether a thread is in a system call that only lets time pass. The monitor cannot allocate.
func simIsAsleep(thread uint64) bool {
	var path [64]byte
	var digits [20]byte
	end := copy(path[:], "/proc/self/task/")
	end += copy(path[end:], itoa(digits[:], thread))
	copy(path[end:], "/syscall")
	fd := open((*byte)(noescape(unsafe.Pointer(&path))), 0, 0)
	if fd < 0 {
		return false
	}
	var text [8]byte
	read(fd, noescape(unsafe.Pointer(&text)), int32(len(text)))
	closefd(fd)
	number := 0
	for i := 0; i < len(text) && '0' <= text[i] && text[i] <= '9'; i++ {
		number = 10*number + int(text[i]-'0')
	}
	// These are nanosleep and clock_nanosleep.
	if GOARCH == "arm64" {
		return number == 101 || number == 115
	}
	return number == 35 || number == 230
}
