// Ends a run that does something which cannot be simulated, such as starting a process, and names the test that did it.
// If the run continued, virtual time could race ahead of the real world and cause a false failure.

package runtime

const simOutside = "the program waits for something outside the process"

var simStack [32]uintptr

// simTestRun is one run of a top-level test. The launcher starts the command again without those that a refusal blames.
type simTestRun struct {
	name    string
	index   uint8 // The simG.test of its goroutines.
	isOpen  bool
	earlier *simTestRun
}

var simPackage struct {
	directory string // Empty unless this is an instrumented test binary.
	latest    *simTestRun
}

// PeerscopeSetPackage gives the directory of the package whose tests this process runs.
func PeerscopeSetPackage(directory string) { simPackage.directory = directory }

// PeerscopeNameTest names the test that the caller has just begun, and returns a flag to clear at its end.
func PeerscopeNameTest(name string) *bool {
	run := &simTestRun{name, getg().sim.test, true, simPackage.latest}
	simPackage.latest = run
	return &run.isOpen
}

// PeerscopeNameSubtest names the subtest that the caller has just begun.
func PeerscopeNameSubtest(name *string) { getg().sim.subtest = name }

// PeerscopeRefuse prints the line that the launcher looks for, and the caller's stack.
func PeerscopeRefuse(cause string) {
	pcs := simStack[:]
	frames := CallersFrames(pcs[:Callers(3, pcs)])
	print("\npeerscope: cannot simulate: ", cause, "\n")
	for more := true; more; {
		var frame Frame
		frame, more = frames.Next()
		print("\tfunction ", frame.Function, "\n")
		print("\t", frame.File, ":", frame.Line, "\n")
	}
	simBlame(getg().sim.test, getg().sim.subtest)
}

// PeerscopeRefuseInCall is for a goroutine that has entered a system call, and so cannot grow its stack.
//
//go:nosplit
func PeerscopeRefuseInCall(cause string) {
	systemstack(func() { simRefuse(cause) })
}

func simRefuse(cause string) {
	print("\npeerscope: cannot simulate: ", cause, "\n")
	simBlame(0, nil)
}

// simBlame ends the process. It blames the subtest, or else the test that has this index, or else all that are running.
func simBlame(index uint8, subtest *string) {
	var owner *simTestRun
	for run := simPackage.latest; run != nil && owner == nil && index != 0; run = run.earlier {
		if run.index == index {
			owner = run
		}
	}
	if simPackage.directory != "" {
		print("\tdirectory ", simPackage.directory, "\n")
	}
	for run := simPackage.latest; run != nil; run = run.earlier {
		if run == owner && subtest != nil {
			print("\tblamed ", *subtest, "\n")
		} else if run == owner || owner == nil && run.isOpen {
			print("\tblamed ", run.name, "\n")
		} else if !run.isOpen {
			print("\tfinished ", run.name, "\n")
		}
	}
	exit(2)
}

// simMonitor replaces sysmon, which would preempt goroutines at moments that depend on the machine. It counts its
// own sleeps instead of reading a clock, so a pause in a debugger does not count.
func simMonitor() {
	lock(&sched.lock)
	sched.nmsys++
	checkdead()
	unlock(&sched.lock)
	var calls uint32
	blocked, asleep := 0, 0
	for seen, idle := sim.turns, 0; ; idle++ {
		if usleep(100_000); sim.turns != seen {
			seen, idle = sim.turns, 0
		}
		if blocked++; idle == 0 || allp[0].syscalltick != calls {
			calls, blocked, asleep = allp[0].syscalltick, 0, 0
		}
		if blocked > 0 && simNodeSleepsInC() {
			asleep++
		}
		if asleep == 5 {
			simRefuse(simSleepsInC)
		}
		if blocked == 30 && simIsInSystemCall() {
			simRefuse("a goroutine has been blocked in one system call for 3 s")
		}
		if idle == 300 {
			simRefuse("a goroutine has been in a system call, or in a loop outside your module, for 30 s")
		}
	}
}

// simIsInSystemCall reports that of the goroutine whose turn it is. No other can then end the call. C code may only compute.
func simIsInSystemCall() (yes bool) {
	forEachGRace(func(gp *g) {
		mp := gp.m
		yes = yes || gp.sim.isUser && !gp.sim.needsTurn && readgstatus(gp) == _Gsyscall && mp != nil && !mp.incgo
	})
	return yes
}
