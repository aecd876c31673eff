// Ends a run that cannot be simulated, before it can invent a failure.

package runtime

const simOutside = "the program waits for something outside the process"

var simStack [32]uintptr

// PeerscopeRefuse prints the line that the launcher looks for, and the caller's stack.
func PeerscopeRefuse(cause string) {
	pcs := simStack[:]
	frames := CallersFrames(pcs[:Callers(3, pcs)])
	print("\npeerscope: cannot simulate: ", cause, "\n")
	for more := true; more; {
		var frame Frame
		frame, more = frames.Next()
		print("\t", frame.File, ":", frame.Line, "\n")
	}
	exit(2)
}

func simRefuse(cause string) {
	print("\npeerscope: cannot simulate: ", cause, "\n")
	exit(2)
}

// simMonitor replaces sysmon, which would preempt goroutines at moments that depend on the machine. It counts its
// own sleeps instead of reading a clock, so a pause in a debugger does not count.
func simMonitor() {
	lock(&sched.lock)
	sched.nmsys++
	checkdead()
	unlock(&sched.lock)
	for seen, idle := sim.turns, 0; ; idle++ {
		if usleep(100_000); sim.turns != seen {
			seen, idle = sim.turns, 0
		}
		if idle == 300 {
			simRefuse("a goroutine has been in a system call, or in a loop outside your module, for 30 s")
		}
	}
}
