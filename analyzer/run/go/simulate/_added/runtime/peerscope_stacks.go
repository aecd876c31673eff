// Makes stack dumps look as they do without Peerscope. Leak checkers such as goleak select goroutines by their top
// function and their creator. Also gives the recorder the stacks of blocked goroutines.

package runtime

import "unsafe"

// PeerscopeCallersOf is Callers for a goroutine that is not running. It returns 0 unless that has this profiler label,
// because a descriptor is reused. With one processor, nothing can move the stack meanwhile.
func PeerscopeCallersOf(descriptor uintptr, label unsafe.Pointer, addresses []uintptr) (count int) {
	gp := guintptr(descriptor).ptr()
	systemstack(func() {
		if gp == nil || gp.labels != label {
			return
		}
		if status := readgstatus(gp); status == _Gwaiting || status == _Grunnable {
			count = gcallers(gp, 0, addresses)
		}
	})
	return count
}

// PeerscopeBeforeGo gives the function of the goroutine that the caller is about to start through the recorder, and
// the return address of the go statement.
func PeerscopeBeforeGo(entry, statement uintptr) {
	s := &getg().sim
	s.childEntry, s.childStatement = entry, statement
}

func simNameChild(gp, parent *g) {
	if s := &parent.sim; s.childStatement != 0 {
		gp.sim.entry, gp.gopc, s.childStatement = s.childEntry, s.childStatement, 0
	}
}

// simHidesFrame reports whether a function is ours. GOTRACEBACK=system shows those too.
func simHidesFrame(sf srcFunc) bool {
	if level, _, _ := gotraceback(); level > 1 || simRecorder == "" {
		return false
	}
	name := sf.name()
	for i := range name {
		if simHasPrefix(name[i:], "._psGo") {
			return true
		}
	}
	return simHasPrefix(name, simRecorder, "runtime.Peerscope")
}

// simPrintEntry prints the only frame of a goroutine that has not reached its function yet, if that is known.
func simPrintEntry(gp *g) bool {
	f := findfunc(gp.sim.entry)
	if !f.valid() {
		return false
	}
	const methodValue = "-fm"
	name := funcname(f)
	if end := len(name) - len(methodValue); end > 0 && name[end:] == methodValue {
		name = name[:end]
	}
	file, line := funcline(f, f.entry())
	printFuncName(name)
	print("()\n\t", file, ":", line, "\n")
	return true
}

// simYield is Gosched under a name that dumps leave out.
func simYield() {
	simEndTurn()
	mcall(gosched_m)
}
