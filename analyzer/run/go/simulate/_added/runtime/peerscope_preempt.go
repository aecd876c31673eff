// Implements the preemptions of --provoke: a goroutine is held back so that others run first, without virtual time
// passing.
//
// While any goroutine is preempted, the clock advances by only 1 ns a step, and only the goroutines of its test run.
// When none of them can run, a preempted goroutine continues. Each has a number, its rank, and the lowest goes first.
// No timeout can therefore expire because of a preemption.

package runtime

const (
	// A test that never pauses is preempted only in the first part of each period, counted in steps. In the rest its
	// clock runs, so a spinning goroutine can neither starve a preempted one nor wait forever for a timer.
	simPreemptedSteps, simPreemptionPeriod = 1 << 14, 1 << 16

	// A timer that is due within this many nanoseconds, such as a request without latency, is not worth a wait.
	simInstant = 100
)

var simPreempted struct {
	ranked guintptr // A skew heap, with the rank in place of the due time.
	test   uint8

	// While top-level tests run in parallel, the goroutines of all tests can overtake a preempted one.
	parallelTests int
	spansTests    bool
}

// PeerscopeAddParallel counts a top-level test that calls t.Parallel.
func PeerscopeAddParallel() { simPreempted.parallelTests++ }

// PeerscopeResumeParallel is called when such a test continues.
func PeerscopeResumeParallel() { simPreempted.spansTests = simPreempted.parallelTests > 1 }

// simHasRival reports whether a goroutine can run while one of this test is preempted.
func simHasRival(test uint8) bool {
	return sim.tests[test].runnable > 0 || simPreempted.spansTests && sim.due != 0
}

func simMayPreempt(test uint8) bool {
	return sim.tests[test].streak%simPreemptionPeriod < simPreemptedSteps
}

// PeerscopeWouldBeOvertaken reports whether another goroutine would run if the caller were preempted with this rank.
func PeerscopeWouldBeOvertaken(rank int64) bool {
	gp := getg()
	if !gp.sim.isUser || !simMayPreempt(gp.sim.test) {
		return false
	}
	// Go's queues may hold the collector's workers. Empty them first, so that the answer depends only on the seed.
	mp := acquirem()
	pp, first := mp.p.ptr(), sim.due.ptr()
	timer := simNextTimer(pp)
	isSettled := runqempty(pp) && sched.runq.empty() && (timer == 0 || timer > faketime) && (first == nil || first.sim.due > faketime)
	releasem(mp)
	if !isSettled {
		gp.sim.due, gp.sim.isSettling = faketime, true
		if simIsCalm() {
			gp.sim.due = 1 // It continues before those that are overdue.
		}
		simYield()
	}
	mp = acquirem()
	timer, next := simNextTimer(mp.p.ptr()), simPreempted.ranked.ptr()
	releasem(mp)
	hasRival := simHasRival(gp.sim.test) || timer != 0 && timer <= faketime+simInstant || next != nil && next.sim.due < rank
	return hasRival && simMayPreempt(gp.sim.test)
}

// PeerscopePreempt returns when no goroutine can run, except preempted ones of a higher rank. The rank is positive.
func PeerscopePreempt(rank int64) {
	s := &getg().sim
	s.due, s.isPreempted = rank, true
	simYield()
}

func simQueuePreempted(gp *g) {
	gp.sim.isPreempted, gp.sim.left, gp.sim.right = false, 0, 0
	simPreempted.ranked, simPreempted.test = simMerge(simPreempted.ranked, gp.guintptr()), gp.sim.test
}

// simNextWhilePreempted removes and returns the goroutine that runs next, or nil if the timer comes first.
func simNextWhilePreempted(timer int64) (gp *g) {
	p := &simPreempted
	switch {
	case timer != 0 && timer <= faketime:
		return nil
	case simHasRival(p.test) && simMayPreempt(p.test):
		// Goroutines that earlier tests left behind must not change this one.
		var others guintptr
		for gp = simPop(&sim.due); gp.sim.test != p.test && !p.spansTests; gp = simPop(&sim.due) {
			others = simMerge(others, gp.guintptr())
		}
		sim.due = simMerge(sim.due, others)
		sim.tests[gp.sim.test].runnable--
	case timer != 0 && timer <= faketime+simInstant && simMayPreempt(p.test):
		return nil
	default:
		gp = simPop(&p.ranked)
	}
	// Two readings of the clock still differ. A goroutine that only looked for rivals has taken no step.
	if gp.sim.due = faketime; !gp.sim.isSettling {
		gp.sim.due++
	}
	return gp
}
