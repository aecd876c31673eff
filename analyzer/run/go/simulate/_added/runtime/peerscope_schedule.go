// The simulator's scheduler. It runs the user's goroutines one at a time, in an order that depends only on the seed.
//
// A goroutine has the turn until it blocks, ends or takes a step, which is a call that the rewriter has inserted at a
// synchronization or in a loop. A goroutine that can run becomes due after a random delay. The virtual clock moves to
// the earliest goroutine or timer that is due.
//
// Each goroutine draws its delays from its own random stream. Goroutines that do not interact therefore do not change
// each other's times, and the order of Go's own run queues does not matter. The runtime's own goroutines, such as the
// garbage collector's, run in between and take no time.

package runtime

import "internal/abi"

// simG is the simulation's part of a goroutine.
type simG struct {
	isUser      bool
	needsTurn   bool  // It gave up its turn, as opposed to being preempted by the collector.
	isPreempted bool  // It is on its way to simPreempted.
	isSettling  bool  // It gave up its turn only to empty Go's queues.
	keepsTurn   int32 // Positive while it blocks only for the runtime.
	test        uint8 // An index into sim.tests.
	killed      *bool // Whether its simulated process has ended; nil in the real one.
	node        *PeerscopeNode
	due         int64
	left, right guintptr // Its children in sim.due.

	steps, values, choices, children uint64 // Random streams.

	bypassesDisks bool // See PeerscopeBypassDisks.

	pollOrder    uint64 // Replaces the stream of choices in the current select, if a rule has matched that.
	hasPollOrder bool

	subtest                    *string // The name of the subtest that it descends from, directly under its test.
	entry                      uintptr // Its function, if the recorder has started it.
	childEntry, childStatement uintptr // See PeerscopeBeforeGo.

	hashSeeds      uint32 // How many it has chosen for maps.
	hidesHashSeeds bool
}

// simTest measures for how long a test's goroutines have kept the machine busy.
type simTest struct {
	runnable     int32
	streak, last int64 // The number of steps since none could run, and the time of the latest.
	slowed       int64 // The time that its steps have taken because of their number.
}

var sim struct {
	due     guintptr // A skew heap of the goroutines that can run.
	isBusy  bool     // A goroutine has the turn.
	byTimer bool     // No goroutine has run since the clock moved to a timer.
	turns   uint64   // Shows the monitor that the simulation advances.
	excused int64    // The slowdown and the pauses, which do not count against -timeout.
	tests   [256]simTest
}

const (
	simStep      = 200    // The usual nanoseconds between two steps.
	simTimerLate = 50_000 // A timer wakes its goroutine up to ten times this late.

	// After simPatience steps without a pause, steps get slower, up to simSlowStep. A busy loop then passes
	// time quickly, and is never further from a real run than a loaded machine is.
	simPatience = 100_000
	simSlowStep = 50_000

	// A running test gets at most this much of its slowdown back, which is six million steps. It may be a livelock.
	simMaxExcused = 300e9
)

// simDelay draws the time until gp's next step. Rare long delays stand for page faults and other threads.
func simDelay(gp *g) int64 {
	r, scale := simDraw(&gp.sim.steps), int64(2*simStep)
	switch {
	case simIsCalm():
	case r%8192 == 0:
		scale *= 5000
	case r%256 == 0:
		scale *= 500
	case r%16 == 0:
		scale *= 30
	}
	test := &sim.tests[gp.sim.test]
	test.streak++
	slowdown := min(max(test.streak-simPatience, 0)/10, simSlowStep)
	if test.slowed += slowdown; test.slowed <= simMaxExcused {
		sim.excused += slowdown
	}
	return 1 + int64(r>>16)%scale + slowdown
}

// PeerscopeSlowedBy returns the time that the caller's test has lost for being busy, summed over its goroutines.
func PeerscopeSlowedBy() int64 { return sim.tests[getg().sim.test].slowed }

// PeerscopeExcused returns the time by which the deadline of -timeout has moved so far.
func PeerscopeExcused() int64 { return sim.excused }

// PeerscopeExcuse moves that deadline, for a pause that the search injects.
func PeerscopeExcuse(duration int64) { sim.excused += duration }

// PeerscopeOnTimeout is set by the recorder. It is called when that deadline has passed.
var PeerscopeOnTimeout func()

// PeerscopeOnPanic is set by the recorder. A goroutine calls it when nothing has recovered from its panic.
var PeerscopeOnPanic func(value any)

// simSkippedByTicker returns for how long a ticker that is firing skips its ticks. A goroutine that it wakes is that
// late anyway, and the clock would otherwise stop at each of them, even if the period is 1 ns.
func simSkippedByTicker(period int64) int64 {
	if sim.byTimer && period < simTimerLate {
		return simTimerLate
	}
	return 0
}

// PeerscopeStep lets time pass, and any goroutine or timer that is due before the caller run.
func PeerscopeStep() {
	gp := getg()
	if !gp.sim.isUser {
		return
	}
	gp.sim.due = faketime + simDelay(gp)
	if simIsCalm() && simStepCalmly(gp) {
		return
	}
	mp := acquirem()
	pp, first := mp.p.ptr(), sim.due.ptr()
	timer := simNextTimer(pp)
	isNext := (first == nil || gp.sim.due < first.sim.due) && (timer == 0 || gp.sim.due < timer) && runqempty(pp) && sched.runq.empty()
	isNext = isNext && simPreempted.ranked == 0
	if isNext {
		simAdvance(gp)
	}
	releasem(mp)
	if !isNext {
		simYield()
	}
}

func simAdvance(gp *g) {
	faketime, gp.sim.due, gp.sim.isSettling = max(faketime, gp.sim.due), 0, false
	sim.tests[gp.sim.test].last = faketime
	sim.turns++
}

func simCreated(gp, parent *g) {
	gp.sim = simG{isUser: !isSystemGoroutine(gp, false)}
	if gp.sim.isUser {
		// A coroutine runs in the turn of its caller.
		gp.sim.needsTurn = findfunc(gp.startpc).funcID != abi.FuncID_corostart
		if gp.sim.needsTurn {
			simChooseOrder(parent) // For the main goroutine, nothing is watched yet.
		}
		simInherit(gp, parent)
		simNameChild(gp, parent)
	}
}

//go:nosplit
func simStarted(gp *g) {
	if gp.sim.isUser {
		gp.sim.needsTurn, sim.isBusy, sim.byTimer = false, true, false
	}
}

//go:nosplit
func simEndTurn() {
	if s := &getg().sim; s.isUser && s.keepsTurn == 0 {
		s.needsTurn, sim.isBusy = true, false
	}
}

func simKeptTurn() { getg().sim.keepsTurn-- }

// simFindRunnable moves user goroutines from Go's queues to sim.due.
func simFindRunnable() (gp *g, inheritTime, tryWakeP bool) {
	for {
		if gp, inheritTime, tryWakeP = findQueued(); !gp.sim.needsTurn {
			return
		}
		if gp.sim.isPreempted {
			simQueuePreempted(gp)
			continue
		}
		if gp.sim.test != simEpoch.test && gp.goid != 1 && simSeenBefore&PeerscopeOrder != 0 {
			simUnseen &^= PeerscopeOrder // The test shares its time with an older goroutine.
		}
		test := &sim.tests[gp.sim.test]
		if test.runnable == 0 && test.last < faketime && simPreempted.ranked == 0 {
			test.streak = 0
		}
		test.runnable++
		if gp.sim.due == 0 {
			gp.sim.due = faketime + simDelay(gp)
			if sim.byTimer {
				gp.sim.due += simTimerLate + int64(simDraw(&gp.sim.steps)%(9*simTimerLate))
			}
		}
		gp.sim.left, gp.sim.right = 0, 0
		sim.due = simMerge(sim.due, gp.guintptr())
	}
}

// simPick is called when Go's queues are empty. It returns the next goroutine, or moves the clock to the next timer.
func simPick(pp *p) (gp *g, again bool) {
	if sim.isBusy {
		return nil, false
	}
	timer := simNextTimer(pp) % maxWhen
	if first := sim.due.ptr(); simPreempted.ranked != 0 {
		gp = simNextWhilePreempted(timer)
	} else if first != nil && (timer == 0 || first.sim.due < timer) {
		gp = simPop(&sim.due)
		sim.tests[gp.sim.test].runnable--
	}
	if gp == nil {
		simRefuseThreadsOfC()
	}
	if gp == nil && timer != 0 {
		faketime, sim.byTimer = max(faketime, timer), true
		sim.turns++
		return nil, true
	}
	if gp == nil {
		if netpollAnyWaiters() || sig.inuse {
			simRefuse(simOutside)
		}
		// Go's own check is off in a program that is linked with C, as with -race.
		fatal("all goroutines are asleep - deadlock!")
	}
	if gp.sim.killed != nil && *gp.sim.killed {
		casGToWaiting(gp, _Grunnable, waitReasonSelectNoCases)
		return nil, true
	}
	if node := gp.sim.node; node != nil && node.isPaused {
		node.hold(gp)
		return nil, true
	}
	if !gp.sim.isSettling {
		simSliceUsed = 0
	}
	gp.sim.needsTurn = false
	simAdvance(gp)
	return gp, false
}

// PeerscopeStopWhen denies the caller and its descendants any further turn once *killed is set.
func PeerscopeStopWhen(killed *bool) { getg().sim.killed = killed }

func simPop(heap *guintptr) *g {
	gp := heap.ptr()
	*heap = simMerge(gp.sim.left, gp.sim.right)
	gp.sim.left, gp.sim.right = 0, 0
	return gp
}

func simMerge(a, b guintptr) (root guintptr) {
	link := &root
	for a != 0 && b != 0 {
		if x, y := &a.ptr().sim, &b.ptr().sim; y.due < x.due || y.due == x.due && y.steps < x.steps {
			a, b = b, a
		}
		top := &a.ptr().sim
		*link, link = a, &top.left
		a, top.right = top.right, top.left
	}
	*link = a | b
	return root
}

// PeerscopeNext returns the time of the next step or timer, or 0 if nothing can happen any more.
func PeerscopeNext() int64 {
	mp := acquirem()
	next := simNextTimer(mp.p.ptr())
	if sim.isBusy || !runqempty(mp.p.ptr()) || !sched.runq.empty() || sim.due != 0 || simPreempted.ranked != 0 {
		next = faketime
	}
	releasem(mp)
	return next % maxWhen
}

// Programs see a machine with this many processors, whichever runs them.
const simCPUs = 4

var simProcs = simCPUs

func simSetProcs(n int) int {
	previous := simProcs
	if n > 0 {
		simProcs = n
	}
	return previous
}
