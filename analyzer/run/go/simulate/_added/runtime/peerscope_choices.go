// Notes which kinds of choice a program has left to the seed, and whether it has written to a shared path. The search
// runs a test without choices only once, and does not overlap the runs of one that writes.
//
// Nothing here takes a step or draws a random number. Once a kind has been seen, its hook only tests a bit.

package runtime

import "internal/abi"

// PeerscopeChoice is a set of kinds.
type PeerscopeChoice uint8

const (
	PeerscopeOrder PeerscopeChoice = 1 << iota
	PeerscopeMapOrder
	PeerscopeSelect
	PeerscopeRandomValue
	PeerscopeClock

	simAllChoices PeerscopeChoice = 1<<iota - 1
)

var simChoiceNames = [...]string{"order", "map-order", "select", "random", "clock"}

// simUnseen has the kinds that have not occurred since the latest test began. It is empty in a run without a plan.
var simUnseen PeerscopeChoice

// simSeenBefore has those that occurred earlier.
var simSeenBefore PeerscopeChoice

// PeerscopeForgetChoices is called in a run with a plan, when a test begins while no other is running.
func PeerscopeForgetChoices() {
	simSeenBefore |= simAllChoices &^ simUnseen
	simUnseen = simAllChoices
}

// PeerscopeHasChosen reports whether the program has made any choice since then.
func PeerscopeHasChosen() bool { return simUnseen != simAllChoices }

var simWrites struct {
	isWatched, hasOccurred bool
	private                *simPath
	report                 func()
}

// simPath is a file or directory that no other process uses.
type simPath struct {
	name string
	next *simPath
}

// simWatchProgram runs before any package is initialized.
func simWatchProgram() {
	if gogetenv("PEERSCOPE_PLAN") != "" {
		simUnseen, simWrites.isWatched = simAllChoices, true
	}
}

// PeerscopeChoose is called where the running goroutine makes a choice.
func PeerscopeChoose(kind PeerscopeChoice) {
	if simUnseen&kind != 0 && simIsForProgram(getg()) {
		simUnseen &^= kind
	}
}

// PeerscopeNoteParallel is for t.Parallel, which lets goroutines of package testing run beside each other.
func PeerscopeNoteParallel() { simUnseen &^= PeerscopeOrder }

// PeerscopeChoices returns the names of the kinds that have occurred, separated by spaces.
func PeerscopeChoices() (names string) {
	for bit, name := range simChoiceNames {
		if (simUnseen&^simSeenBefore)>>bit&1 == 0 {
			if names != "" {
				names += " "
			}
			names += name
		}
	}
	return names
}

// simChooseOrder is called when parent has started a goroutine that takes turns. Timers start theirs from the runtime.
func simChooseOrder(parent *g) {
	if simUnseen&PeerscopeOrder != 0 && (!parent.sim.isUser || simIsForProgram(parent)) {
		simUnseen &^= PeerscopeOrder
	}
}

// These functions act for the test harness or for Peerscope, whichever code has called them. Each entry is a prefix of
// names. The recorder's other functions may stand in for a call of the user's, so their callers decide.
var (
	simOwnInStandard = []string{"testing.", "os.simWatch", "os.(*File).simStampIf"}
	simOwnInRecorder = []string{"hasFakeClock", "settle", "(*Site).provoke", "(*Site).interrupt", "(*encoder)."}
)

// simRecorder starts the names of the recorder's functions. Its package has another path in a module with a vendor directory.
var simRecorder string

// PeerscopeSetRecorder declares that the caller, which must be a plain function, is in the recorder's package.
func PeerscopeSetRecorder() {
	pc, _, _, _ := Caller(1)
	name := FuncForPC(pc).Name()
	for name != "" && name[len(name)-1] != '.' {
		name = name[:len(name)-1]
	}
	simRecorder = name
}

// simIsForProgram reports whether gp acts for the user's code or a dependency. The innermost frame that belongs to
// those or to the lists above decides. gp is the caller, or the goroutine that has switched to the caller's system stack.
//
//go:noinline
func simIsForProgram(gp *g) bool {
	if !gp.sim.isUser {
		return false
	}
	var pcs [32]uintptr
	var n int
	if gp == getg() {
		n = callers(1, pcs[:])
	} else {
		n = gcallers(gp, 0, pcs[:])
	}
	for _, pc := range pcs[:n] {
		f := findfunc(pc - 1)
		if !f.valid() {
			return true
		}
		u, frame := newInlineUnwinder(f, pc-1)
		name := u.srcFunc(frame).name()
		switch {
		case simHasPrefix(name, simOwnInStandard...):
			return false
		case simRecorder != "" && simHasPrefix(name, simRecorder):
			if simHasPrefix(name[len(simRecorder):], simOwnInRecorder...) {
				return false
			}
		default:
			if file, _ := u.fileLine(frame); !simIsStandard(file) {
				return true
			}
		}
	}
	// On the main goroutine, a standard package or the recorder is being initialized.
	return n == len(pcs) || gp.goid != 1
}

var simStandardRoot string

// simIsStandard reports whether a source file is under GOROOT. With -trimpath, none is known to be.
func simIsStandard(file string) bool {
	if simStandardRoot == "" {
		const inRoot = "runtime/proc.go"
		pc := abi.FuncPCABIInternal(main)
		path, _ := funcline(findfunc(pc), pc)
		if simStandardRoot = path; len(path) > len(inRoot) {
			simStandardRoot = path[:len(path)-len(inRoot)]
		}
	}
	return simHasPrefix(file, simStandardRoot)
}

func simHasPrefix(text string, prefixes ...string) bool {
	for _, prefix := range prefixes {
		if len(text) >= len(prefix) && text[:len(prefix)] == prefix {
			return true
		}
	}
	return false
}

// PeerscopeWatchesWrites reports whether a call of PeerscopeWrite could still change anything.
func PeerscopeWatchesWrites() bool { return simWrites.isWatched && !simWrites.hasOccurred }

// PeerscopeOwnPath exempts a clean absolute path, and everything under it, from PeerscopeWrite.
func PeerscopeOwnPath(path string) {
	if !simIsPrivate(path) {
		simWrites.private = &simPath{path, simWrites.private}
	}
}

func simIsPrivate(path string) bool {
	isUnder := func(directory string) bool {
		return simHasPrefix(path, directory) && (len(path) == len(directory) || path[len(directory)] == '/')
	}
	for own := simWrites.private; own != nil; own = own.next {
		if isUnder(own.name) {
			return true
		}
	}
	return isUnder("/dev") && !isUnder("/dev/shm")
}

// PeerscopeWrite is called before a change to the file or directory with this clean absolute path.
func PeerscopeWrite(path string) {
	if w := &simWrites; !w.hasOccurred && !simIsPrivate(path) && simIsForProgram(getg()) {
		if w.hasOccurred = true; w.report != nil {
			w.report()
		}
	}
}

// PeerscopeOnWrite has report called at the first write to a shared path, or now if that is past.
func PeerscopeOnWrite(report func()) {
	if simWrites.report = report; simWrites.hasOccurred {
		report()
	}
}
