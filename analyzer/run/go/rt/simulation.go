//go:build simulation

// Connects the tracing runtime to the scheduler that package simulate adds to Go's runtime. realtime.go replaces this
// file in a build that is not simulated.

package rt

import (
	"runtime"
	"time"
	"unsafe"
)

// The rewriter selects this file together with the runtime of package simulate.
const isSimulated = true

func step()                                 { runtime.PeerscopeStep() }
func mayYield() bool                        { return runtime.PeerscopeMayYield() }
func mayBePanicking() bool                  { return runtime.PeerscopeIsUnwinding() }
func beginSimulatedTest(key uint64, at int) { runtime.PeerscopeBeginTest(key, at) }
func nextSimulatedEvent() int64             { return runtime.PeerscopeNext() }
func slowedBy() int64                       { return runtime.PeerscopeSlowedBy() }
func wouldBeOvertaken(rank uint64) bool     { return runtime.PeerscopeWouldBeOvertaken(int64(rank)) }
func preempt(rank uint64)                   { runtime.PeerscopePreempt(int64(rank)) }
func stall(duration uint64)                 { runtime.PeerscopeStall(int64(duration)) }
func excuse(duration uint64)                { runtime.PeerscopeExcuse(int64(duration)) }
func simulatedTest() uint8                  { return runtime.PeerscopeTest() }
func setPhase(beforeSecond, draw uint64)    { runtime.PeerscopeSetPhase(int64(beforeSecond), draw) }

func init() {
	runtime.PeerscopeOnTimeout, runtime.PeerscopeOnPanic, runtime.PeerscopeOnSpin = noteTimeout, noteUncaughtPanic, endSpin
}

// endSpin lets time pass for a loop that only acquires locks. gRPC can retry in that way for a second.
func endSpin() {
	const shortest, longest = time.Millisecond, 256 * time.Millisecond
	if site, _ := programCaller(); site != nil {
		b := &Current().busy
		if b.spinPause = min(16*b.spinPause, longest); b.spinPause == 0 || now() > b.spunAt+uint64(shortest) {
			b.spinPause = shortest
		}
		time.Sleep(b.spinPause)
		b.spunAt = now()
	}
}

// noteUncaughtPanic records a panic of the user's code in a goroutine that uninstrumented code has started.
func noteUncaughtPanic(value interface{}) {
	site := panicSite()
	if site == nil || !rec.open || rec.isLocked() {
		return
	}
	if site == &unknownSite {
		stopAfterDiskError(nil, "a library panics")
		return
	}
	if g := Current(); g.isTooLateToCrash() {
		g.noteLatePanic(site, value)
		select {}
	} else if g.daemon == nil || g.daemon.isNode {
		g.crash(site, value)
	}
}

// stacksOf reads each goroutine directly. A profile would stop the world, and let other goroutines run.
func stacksOf(tasks []quietTask) []stack {
	stacks, addresses := make([]stack, len(tasks)), make([]uintptr, maxCallDepth)
	for i, task := range tasks {
		count := runtime.PeerscopeCallersOf(uintptr(task.g.descriptor), unsafe.Pointer(task.g), addresses)
		stacks[i] = task.stackAt(addresses[:count])
	}
	return stacks
}

// withoutChoices hides the iterations over maps in f from the plan, which would count them as the program's. They use
// up no random number: where one starts depends only on the steps that its goroutine has taken.
func withoutChoices(f func()) {
	choose := runtime.PeerscopeHooks.Choose
	runtime.PeerscopeHooks.Choose = nil
	f()
	runtime.PeerscopeHooks.Choose = choose
}

// GiveEachTestADay is called by a lab's package labrpc while it is initialized.
func GiveEachTestADay() { runtime.PeerscopeGiveEachTestADay() }

// Calling follows Go in the helper of a go statement. It gives stack dumps the function and the statement.
//
//go:noinline
func (g *G) Calling(function interface{}) *G {
	if closure := (*uintptr)(dataWord(function)); closure != nil {
		runtime.PeerscopeBeforeGo(*closure, uintptr(framePointer().caller.returnTo))
	}
	return g
}

// Refuse ends a run that cannot be simulated.
func Refuse(cause string) { runtime.PeerscopeRefuse(cause) }

// ExportsToC is called by a package that exports a function to C.
func ExportsToC(cause string) { runtime.PeerscopeExpectCallbacks(cause) }

// joinDaemon ties the running goroutine, and those that it starts, to the life of a daemon.
func joinDaemon(d *daemon) {
	if d != nil {
		runtime.PeerscopeStopWhen(&d.killed)
	}
}
