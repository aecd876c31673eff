// The wall clock. It starts on the date of the run, and jumps ahead when a test begins, to a time that depends only on
// the seed and on that test. A test then reads the same times alone as in its suite.
//
// What the program has derived from an earlier reading, such as a certificate, must not expire in a jump. Jumps are
// therefore short, and there is none if the program has read the clock before its first test.

package runtime

const (
	simSecond = 1e9
	simHour   = 3600 * simSecond

	// simUnnamedDate is 2026-01-01, the date of the schedules that name none.
	simUnnamedDate = 1767225600 * simSecond
)

var simWall struct {
	date, start   int64
	offset        int64 // From the monotonic clock.
	hasDayPerTest bool
	hasTest       bool
	isAimed       bool // It begins just before midnight, and never jumps.
	isShared      bool // The program has read it before the first test.

	slot, earlierOffset int64 // The earliest start that a rule can give the latest test, and the offset before it.
}

func simStartWall(seed uint64) {
	w := &simWall
	w.date = int64(simNumberIn("PEERSCOPE_DATE")) * simSecond
	if w.hasDayPerTest = w.date == simUnnamedDate; w.date == 0 {
		w.date = simUnnamedDate
	}
	if w.start = w.date; !w.hasDayPerTest {
		w.start += int64(seed % simHour)
	}
	w.offset = w.start - faketime
}

// PeerscopeGiveEachTestADay is for the labs, whose tests take minutes and share nothing. It precedes the first test.
func PeerscopeGiveEachTestADay() { simWall.hasDayPerTest = true }

func simNoteWallReading() {
	if w := &simWall; !w.hasTest && !w.isShared {
		w.isShared = simIsForProgram(getg())
	}
}

// simMoveWall begins the test at this position in the source.
func simMoveWall(seed uint64, position int) {
	w := &simWall
	w.hasTest, w.earlierOffset = true, w.offset
	switch {
	case w.isAimed:
	case w.hasDayPerTest:
		w.slot = w.date + int64(position)*24*simHour
		w.offset = max(w.offset, w.slot+int64(seed%simHour)-faketime)
	case w.isShared:
		w.slot = (faketime + w.offset) / simSecond * simSecond
	default:
		// A chosen phase must not depend on the seed, so it follows any start.
		w.slot = w.date + simHour + int64(1+position)*simSecond
		simSetWall((w.start/simSecond+1+int64(position))*simSecond + int64(seed%simSecond))
	}
}

// PeerscopeSetPhase follows PeerscopeBeginTest, and replaces the seed's wall clock. The test begins the given time
// before a whole second, which the draw selects.
func PeerscopeSetPhase(beforeSecond int64, draw uint64) {
	if simWall.isAimed {
		return
	}
	seconds := uint64(60)
	if simWall.hasDayPerTest {
		seconds = 3600
	} else if simWall.isShared {
		seconds = 2
	}
	simSetWall(simWall.slot + int64(1+draw%seconds)*simSecond - beforeSecond)
}

// PeerscopeBeginBeforeMidnight sets the clock to this long before the end of its day in UTC. It precedes the first test.
func PeerscopeBeginBeforeMidnight(before int64) {
	simWall.isAimed = true
	simWall.offset = simWall.date + 24*simHour - before - faketime
}

// simSetWall adds whole seconds if the clock would otherwise go back.
func simSetWall(wall int64) {
	if behind := faketime + simWall.earlierOffset - wall; behind > 0 {
		wall += (behind + simSecond - 1) / simSecond * simSecond
	}
	simWall.offset = wall - faketime
}

func simNow() (sec int64, nsec int32, mono int64) {
	wall := faketime + simWall.offset
	return wall / simSecond, int32(wall % simSecond), faketime
}
