// Keeps the rounds of a loop out of a detailed replay while they only repeat themselves. A busy wait has millions of
// them in a simulated second, which would take minutes to record and push all else out of the log.

package rt

// spin watches the innermost loop of a goroutine.
type spin struct {
	frame            *Frame
	round            uint32
	path             [maxSpinSteps]uint32 // The statements of a round, with those of its calls.
	length, position int
	digest, previous uint64 // Of the statements and values of this round, and of the one before.
	progress         uint64 // When the round began.
	repeats          int
	loopWork         int // That of its task, in the last skipped round.
	isSkipping       bool
	skipped, idle    uint64 // The rounds since the last recorded one, and all that were skipped.
}

const (
	// A longer round is always recorded.
	maxSpinSteps = 64
	// This many equal rounds are recorded before any is skipped. The analyzer needs three to call a loop a retry.
	minSpinRepeats = 4
	// After this many skipped rounds, the loop is taken to have no effect in untraced code either.
	minIdleRounds = 1 << 16
	// The weight that the rewriter gives a loop without a post statement.
	spinWeight = 256
)

// progress grows with each assignment and event of any goroutine.
func (l *valueLog) progress() uint64 { return l.changes + uint64(eventCount) }

// Round is Statement for the head of a `for` loop. Once several rounds have read the same values and changed nothing,
// further ones are skipped for as long as they take the same path and no goroutine makes progress.
func Round(statement uint32) bool {
	if f := topFrame(); f != nil {
		f.flush(false)
		s := &f.stack.spin
		if s.frame != f || s.round != statement {
			s.frame, s.round, s.repeats, s.skipped, s.idle = f, statement, 0, 0, 0
		} else if s.repeats++; s.digest != s.previous || s.progress != values.progress() || s.position > maxSpinSteps {
			s.repeats = 0
		}
		s.length, s.position, s.previous, s.digest, s.progress = s.position, 0, s.digest, 0, values.progress()
		s.isSkipping = s.repeats >= minSpinRepeats
	}
	return Statement(statement)
}

// skips notes that a statement begins, and reports whether it stays out of the log.
func (stack *valueStack) skips(statement uint32) bool {
	s := &stack.spin
	if s.isSkipping && s.path[s.position] == statement && s.progress == values.progress() {
		if s.position == 0 {
			s.skipRound()
		}
		if s.position++; s.position == s.length {
			s.position = 0
		}
		return true
	}
	stack.resume()
	if s.position < maxSpinSteps {
		s.path[s.position] = statement
	}
	s.position, s.digest = s.position+1, mix(s.digest, uint64(statement))
	return false
}

// skipRound counts a round. Nothing can end a busy wait before the scheduler's next step, so in a long one it moves
// on to the last round before that step. The schedule stays the same.
func (s *spin) skipRound() {
	s.skipped, s.idle = s.skipped+1, s.idle+1
	g := knownTask()
	if g == nil {
		return
	}
	// Any other difference means that the last round took a step.
	if s.idle >= minIdleRounds && g.loop.work == s.loopWork+spinWeight {
		rounds := (workPerStep - 1 - g.loop.work) / spinWeight
		g.loop.work, s.skipped = g.loop.work+rounds*spinWeight, s.skipped+uint64(rounds)
		for _, statement := range s.path[:s.length] {
			stepCounts.add(statement, uint32(rounds))
		}
	}
	s.loopWork = g.loop.work
}

// resume ends the skipping. It records where each open call is, without values, so that what follows has its context.
func (stack *valueStack) resume() {
	if s := &stack.spin; s.isSkipping {
		s.isSkipping, s.repeats = false, 0
		if s.skipped > 0 {
			s.skipped--
			s.frame.addStep(stepRecord, s.round)
		}
		stack.top.catchUp()
	}
}

func (f *Frame) catchUp() {
	if f != f.stack.spin.frame {
		f.caller.catchUp()
		f.addStep(enterRecord, f.entry)
	}
	if f.skipped != 0 && f.skipped != f.stack.spin.round {
		f.addStep(stepRecord, f.skipped)
	}
	f.skipped = 0
}
