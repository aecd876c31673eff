// Publishes the current state of all goroutines, so that the peerscope command can detect a hang in a running program
// without reading the whole trace.
//
// A background goroutine periodically updates two things in the trace file. Each goroutine has a slot with its open
// waits and held locks. The census counts the untracked goroutines and callbacks that could still end a wait.

package rt

import (
	"math"
	"runtime"
	"time"
	"unsafe"
)

const (
	// Waking an idle process is expensive, so the interval grows in a long run.
	censusInterval, maxCensusInterval = 100 * time.Millisecond, 500 * time.Millisecond

	slotSize, slotTask, slotFirst, slotWaits, slotHolds = 1216, 8, 64, 192, 704
	waitPins, longPin, holdPins, shortPin, pinHead      = 4, 128, 8, 64, 32
)

// pin is a copy of an event, for a slot.
type pin struct {
	stamp
	numbers [3]uint64
	count   int
}

// taskSlot is a slot in the file, with the number of pins in use.
type taskSlot struct {
	bytes        []byte
	waits, holds int
}

var (
	changedTasks []*G // The live tasks whose slots are out of date.
	slots        chunk
	freeSlots    [][]byte
)

func init() {
	if Enabled() {
		writeCensus(0, 0)
		go takeCensuses()
	}
}

// takeCensuses has a symbol that starts with "runtime.", which makes its goroutine a system goroutine: Go leaves
// it out of NumGoroutine, stack dumps and profiles, so leak checkers do not see it.
//
//go:linkname takeCensuses runtime.peerscopeCensus
func takeCensuses() {
	for interval := censusInterval; ; {
		if !isSimulated {
			time.Sleep(interval)
		} else if next := nextSimulatedEvent(); next == 0 {
			return // The runtime reports the deadlock.
		} else if !sleepUntilSimulatedCensus(earlier(next, int64(nextProof()))) {
			// The new test may hang already, and then no later event would bring about a census.
			for !sleepUntilSimulatedCensus(nanotime()) {
			}
		}
		if interval < maxCensusInterval {
			interval += censusInterval / 2
		}
		rec.Lock()
		for i := len(changedTasks) - 1; i >= 0; i-- {
			g := changedTasks[i]
			g.noteBlockedWakeup()
			// A notified task can still block on the mutex, without an event of its own.
			if g.updateSlot(); g.condition.seq == 0 {
				g.clearChanged()
			}
		}
		untracked := runtime.NumGoroutine() - trackedTasks + socketWakers()
		if untracked < 0 {
			untracked = 0
		}
		writeCensus(now(), uint64(untracked+pendingCallbacks()))
		rec.Unlock()
		takeStacks()
		proveIfDue()
	}
}

// earlier returns the earlier of a simulated time and a trace's time, which is 0 if there is none.
func earlier(next, due int64) int64 {
	if at := nanotime() + due - int64(now()); due != 0 && at < next {
		return at
	}
	return next
}

// simulatedTestStart is the time at which the latest test of a simulation began.
var simulatedTestStart int64

// sleepUntilSimulatedCensus waits for the first census after a time. Censuses count from the start of a test, which
// then sees the same ones whichever test ran before it. The result is false if another test has begun meanwhile.
func sleepUntilSimulatedCensus(after int64) bool {
	const interval = int64(maxCensusInterval)
	start := simulatedTestStart
	after += int64(10 * time.Millisecond) // The goroutine that ends a test at its -timeout is no sign of life.
	time.Sleep(time.Duration(after - (after-start)%interval + interval - nanotime()))
	return start == simulatedTestStart
}

func writeCensus(ts, untracked uint64) {
	census := rec.file.mapped[censusOffset:][:32]
	littleEndian.PutUint32(census[4:], 4)
	littleEndian.PutUint64(census[8:], ts)
	littleEndian.PutUint64(census[16:], untracked)
	littleEndian.PutUint64(census[24:], math.MaxUint64) // Thread states are unknown.
	publish(census, checksum(census[8:], nil))
}

func takeSlot() (slot []byte) {
	if slot = pop(&freeSlots); slot != nil {
		return slot
	}
	if len(slots.free()) < slotSize {
		var ok bool
		if slots, ok = rec.file.grow(slotChunk, now()); !ok {
			return nil
		}
	}
	slot = slots.free()[:slotSize]
	slots.commit(slotSize)
	return slot
}

func (g *G) markChanged() {
	if g.changedAt == 0 && g.descriptor != 0 {
		changedTasks = push(changedTasks, g)
		g.changedAt = len(changedTasks)
	}
}

func (g *G) clearChanged() {
	if last := pop(&changedTasks); last != g {
		changedTasks[g.changedAt-1], last.changedAt = last, g.changedAt
	}
	g.changedAt = 0
}

func (g *G) updateSlot() {
	// A lean run has no waits or locks to publish.
	if isLean {
		tasksByLabel.put(addressKey(unsafe.Pointer(g)), g)
		return
	}
	if g.slot.bytes == nil {
		if g.slot.bytes = takeSlot(); g.slot.bytes == nil {
			return
		}
		tasksByLabel.put(addressKey(unsafe.Pointer(g)), g)
		littleEndian.PutUint64(g.slot.bytes[slotTask:], g.ID)
		pin{stamp: g.first}.store(g.slot.bytes[slotFirst:])
	}
	g.slot.fill(g.waits, g.holds)
}

func (g *G) leaveCensus() {
	if g.changedAt != 0 {
		g.clearChanged()
	}
	tasksByLabel.del(addressKey(unsafe.Pointer(g)))
	if g.slot.bytes != nil {
		pin{}.store(g.slot.bytes[slotFirst:])
		g.slot.fill(nil, nil)
		freeSlots, g.slot.bytes = push(freeSlots, g.slot.bytes), nil
	}
}

func (s *taskSlot) fill(waits []pin, holds []lockHold) {
	if len(waits) > waitPins {
		waits = nil // A part of a select could look hung.
	}
	for i := 0; i < len(waits) || i < s.waits; i++ {
		var p pin
		if i < len(waits) {
			p = waits[i]
		}
		p.store(s.bytes[slotWaits+i*longPin:])
	}
	for i := 0; i < holdPins && (i < len(holds) || i < s.holds); i++ {
		var p pin
		if i < len(holds) {
			p = holds[i].acquired
		}
		p.store(s.bytes[slotHolds+i*shortPin:])
	}
	s.waits, s.holds = len(waits), len(holds)
}

func (p pin) store(at []byte) {
	littleEndian.PutUint64(at, 0)
	if p.shape == 0 {
		return
	}
	e := encoder{bytes: at[pinHead:shortPin]}
	e.numbers(p.numbers[:p.count])
	littleEndian.PutUint64(at[8:], p.ts)
	littleEndian.PutUint64(at[16:], p.term)
	littleEndian.PutUint32(at[24:], p.context)
	publish(at[28:], p.shape)
	littleEndian.PutUint64(at, p.ts<<32|0xa5<<8|uint64(e.n))
}
