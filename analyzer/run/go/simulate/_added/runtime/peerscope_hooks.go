// Lets the recorder apply the plan's rules at places inside the standard library, and gives it what it needs for that.

package runtime

import "unsafe"

// PeerscopeClockUse is a way in which a goroutine depends on the clock.
type PeerscopeClockUse uint8

const (
	PeerscopeReadsWall     PeerscopeClockUse = iota
	PeerscopeReadsInterval                   // It measures a duration, or starts a timer.
	PeerscopeWakes
)

// PeerscopeHooks are set by the recorder, and only if the plan has rules for them.
var PeerscopeHooks struct {
	// Clock may block.
	Clock func(use PeerscopeClockUse)
	// Choose and Gave neither block nor take a step. The call is empty for a random value.
	Choose func(kind PeerscopeChoice, call string) (value uint64, isMatched bool)
	Gave   func(result any)
	// File precedes an operation on these absolute paths, and may block.
	File func(isWrite bool, paths []string)
	// Watch precedes a use of a socket, an open file or an environment variable, and may block. Its result follows that operation.
	Watch func(isWrite bool, object string) func()
	// Observe precedes an operation that is no point, and may block. An empty call stands for the program's own.
	Observe func(call string, isWrite bool, object unsafe.Pointer)
	// Timer precedes the start of a timer. It returns how much longer that should be.
	Timer func(length int64) int64
}

// simMayHook reports whether the caller has the turn, and holds none of the runtime's locks.
func simMayHook() bool {
	gp := getg()
	return gp.sim.isUser && gp.m.locks == 0
}

// PeerscopeMayYield is false in a finalizer, and while the caller is pinned to its processor.
func PeerscopeMayYield() bool { return simMayHook() }

// PeerscopeWatch calls that hook, unless the object has no name.
func PeerscopeWatch(isWrite bool, object func() string) func() {
	if PeerscopeHooks.Watch != nil && simMayHook() {
		if name := object(); name != "" {
			return PeerscopeHooks.Watch(isWrite, name)
		}
	}
	return func() {}
}

// PeerscopeObserve calls that hook for a pointer or a channel.
func PeerscopeObserve(call string, isWrite bool, object any) {
	if PeerscopeHooks.Observe != nil && simMayHook() {
		PeerscopeHooks.Observe(call, isWrite, efaceOf(&object).data)
	}
}

// PeerscopeUseClock is called before a reading of the clock, and after a sleep.
func PeerscopeUseClock(use PeerscopeClockUse) {
	if use == PeerscopeReadsWall {
		simNoteWallReading()
	}
	if PeerscopeHooks.Clock != nil && simMayHook() {
		PeerscopeHooks.Clock(use)
	}
}

func simWoke() { PeerscopeUseClock(PeerscopeWakes) }

// PeerscopeStall moves the clock ahead while no goroutine runs. The caller then competes with those that timers wake.
func PeerscopeStall(duration int64) {
	faketime += min(duration, (maxWhen-faketime)/2)
	PeerscopeStep()
}

// PeerscopeWork moves the clock ahead, unless a preemption has stopped it. A step must follow.
func PeerscopeWork(duration int64) {
	if simPreempted.ranked == 0 {
		faketime += duration
	}
}

// PeerscopeStartTimer is called with the length of each timer, or with 0 for a deadline. It returns the time to add.
func PeerscopeStartTimer(length int64) int64 {
	if PeerscopeHooks.Timer != nil && simMayHook() {
		return PeerscopeHooks.Timer(length)
	}
	return 0
}

// PeerscopeTest identifies the test that the caller descends from. Numbers are reused after 256 tests.
func PeerscopeTest() uint8 { return getg().sim.test }

// PeerscopeIsUnwinding reports whether a panic or Goexit may be running the caller's deferred calls.
func PeerscopeIsUnwinding() bool { return getg()._panic != nil }

// PeerscopeFramesAt visits the calls at a return address, from the innermost inlined one to the physical frame.
func PeerscopeFramesAt(pc uintptr, visit func(function, file string, line int, isStandard bool)) {
	f := findfunc(pc - 1)
	if !f.valid() {
		return
	}
	for u, frame := newInlineUnwinder(f, pc-1); frame.valid(); frame = u.next(frame) {
		file, line := u.fileLine(frame)
		visit(u.srcFunc(frame).name(), file, line, simIsStandard(file))
	}
}

// PeerscopeScenario is set by the recorder if the program has a lab's Raft. Its argument is a *testing.T.
var PeerscopeScenario func(t any)

// PeerscopeRaftScenario is the same for the Raft alone, if the program also has a service.
var PeerscopeRaftScenario func(t any)
