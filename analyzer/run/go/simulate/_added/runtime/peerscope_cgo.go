// Refuses a program whose C code can call Go from a thread of its own. The virtual clock would not wait for that call.

package runtime

import "unsafe"

var simCallbacks struct {
	cause  string // Empty unless the program exports a function to C.
	calls  int64  // The calls of C at the latest check.
	status [4096]byte
}

// PeerscopeExpectCallbacks is called by a package that exports a function to C.
func PeerscopeExpectCallbacks(cause string) { simCallbacks.cause = cause }

// simEnterFromC is called without a processor.
//
//go:nosplit
func simEnterFromC() {
	if getg().m.isextra {
		systemstack(func() { simRefuse("C code calls Go from a thread of its own") })
	}
}

// simRefuseThreadsOfC is called when no goroutine can run.
func simRefuseThreadsOfC() {
	c := &simCallbacks
	if c.cause == "" || c.calls == NumCgoCall() {
		return
	}
	c.calls = NumCgoCall()
	// A thread that Go has just given up needs a moment to end.
	for tries := 0; simHasThreadOfC(); tries++ {
		if usleep(1000); tries == 100 {
			simRefuse(c.cause)
		}
	}
}

var simStatusPath = []byte("/proc/self/status\x00")

// simHasThreadOfC is also true if the system does not say how many threads there are.
func simHasThreadOfC() bool {
	const key = "\nThreads:\t"
	buffer, fd := &simCallbacks.status, open(&simStatusPath[0], 0, 0)
	if fd < 0 {
		return true
	}
	length := int(read(fd, unsafe.Pointer(buffer), int32(len(buffer))))
	closefd(fd)
	threads := 0
	for at := len(key); at < length && threads == 0; at++ {
		for end := at; string(buffer[at-len(key):at]) == key && end < length && buffer[end] != '\n'; end++ {
			threads = threads*10 + int(buffer[end]-'0')
		}
	}
	own := 0
	for mp := allm; mp != nil; mp = mp.alllink {
		if !mp.isextra {
			own++
		}
	}
	return threads == 0 || threads > own
}
