// Derives a simulated program's randomness from the seed. Each goroutine has its own random streams.
//
// A map's hash seed and iteration order come from the stream that also times the goroutine's steps, but do not advance
// it. Using a map in a print statement, or in a library's first call, therefore changes no later choice.

package runtime

import _ "unsafe" // for go:linkname

const simMapSalt = 0x6d6170

// simEpoch is the latest test to begin, or the start of the process.
var simEpoch struct {
	isSet     bool
	run, seed uint64 // The seed of the run, and that of the test.
	test      uint8
	start     int64

	callbackAt int64 // The time of the latest timer callback, and the number of callbacks at that time.
	callbacks  uint64
}

//go:nosplit
func simMix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

//go:nosplit
func simDraw(stream *uint64) uint64 {
	*stream += 0x9e3779b97f4a7c15
	return simMix(*stream)
}

func (s *simG) seed(seed uint64) {
	s.steps, s.values, s.choices, s.children = simDraw(&seed), simDraw(&seed), simDraw(&seed), simDraw(&seed)
}

func simNumberIn(variable string) (n uint64) {
	for _, digit := range gogetenv(variable) {
		n = n*10 + uint64(digit-'0')
	}
	return n
}

// simRequireSeed stops an executable that has outlasted its simulation. It would have the same keys at every start.
func simRequireSeed() {
	if gogetenv("PEERSCOPE_SEED") == "" {
		// The rewriter recognizes an instrumented executable by a part of this text.
		print("this program was built by Peerscope for a simulation, and cannot run by itself; remove it, and build it again\n")
		exit(2)
	}
}

func simInherit(gp, parent *g) {
	e := &simEpoch
	if !e.isSet {
		simRequireSeed()
		e.run = simNumberIn("PEERSCOPE_SEED")
		e.isSet, e.seed, e.start = true, simMix(e.run), faketime
		simStartWall(e.seed)
		simWatchProgram()
	}
	if parent.sim.isUser {
		gp.sim.test, gp.sim.subtest, gp.sim.killed = parent.sim.test, parent.sim.subtest, parent.sim.killed
		gp.sim.node = parent.sim.node
		gp.sim.seed(simDraw(&parent.sim.children))
		return
	}
	if e.callbacks++; e.callbackAt != faketime {
		e.callbackAt, e.callbacks = faketime, 0
	}
	gp.sim.test = e.test
	gp.sim.seed(simMix(e.seed+uint64(faketime-e.start)) + e.callbacks)
}

// PeerscopeBeginTest makes what the calling goroutine does from now on independent of earlier tests. The key
// identifies the test, and its position in the source selects its time on the wall clock.
func PeerscopeBeginTest(key uint64, position int) {
	e, gp := &simEpoch, getg()
	e.seed, e.start = simMix(simMix(e.run)^key), faketime
	simMoveWall(e.seed, position)
	sim.excused += max(sim.tests[e.test].slowed-simMaxExcused, 0) // That test has ended after all.
	e.test++
	sim.tests[e.test].streak, sim.tests[e.test].slowed, sim.tests[e.test].last = 0, 0, faketime
	gp.sim.test = e.test
	gp.sim.seed(e.seed)
}

// PeerscopeRandom is the source of math/rand and crypto/rand.
//
//go:linkname PeerscopeRandom
func PeerscopeRandom() uint64 {
	PeerscopeChoose(PeerscopeRandomValue)
	draw := simDraw(&getg().sim.values)
	if value, isMatched := simAskPlan(PeerscopeRandomValue, ""); isMatched {
		return value
	}
	return draw
}

// PeerscopeNeedsRealKeys reports whether a script has started this program, and it is not a test. It may then be a
// step of the build, such as `go run ./keygen > key`, whose output outlasts the simulation.
func PeerscopeNeedsRealKeys() bool {
	const suffix, flag = ".test", "-test."
	for i, arg := range argslice {
		isTestName := i == 0 && len(arg) >= len(suffix) && arg[len(arg)-len(suffix):] == suffix
		if isTestName || len(arg) > len(flag) && arg[:len(flag)] == flag {
			return false
		}
	}
	return gogetenv("PEERSCOPE_IN_SCRIPT") != ""
}

var simEntropyBytes [8]byte

//go:linkname simEntropy
func simEntropy() uint64 {
	b := simEntropyBytes[:]
	readRandom(b)
	var n uint64
	for _, digit := range b {
		n = n<<8 | uint64(digit)
	}
	return n
}
