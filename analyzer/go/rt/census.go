// The periodic census and the task slots, from which a supervisor detects hangs without reading all events.

package rt

import (
	"math"
	"runtime"
	"time"
)

const (
	censusInterval = 100 * time.Millisecond

	slotSize, slotTask, slotFirst, slotWaits, slotHolds = 1216, 8, 64, 192, 704
	waitPins, longPin, holdPins, shortPin, pinHead      = 4, 128, 8, 64, 32
)

// pin is a copy of an event, for a slot.
type pin struct {
	stamp
	numbers [3]uint64
	count   int
}

var (
	slots     chunk
	freeSlots [][]byte
)

func init() {
	if Enabled() {
		writeCensus(0, 0)
		go takeCensuses()
	}
}

func takeCensuses() {
	for {
		time.Sleep(censusInterval)
		rec.Lock()
		untracked := runtime.NumGoroutine() - 1
		for _, node := range tasksByDescriptor.nodes() {
			g := node.value
			if !g.adopted {
				untracked--
			}
			g.noteBlockedWakeup()
			g.updateSlot()
		}
		if untracked < 0 {
			untracked = 0
		}
		writeCensus(now(), uint64(untracked+pendingCallbacks()))
		rec.Unlock()
	}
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
	if last := len(freeSlots) - 1; last >= 0 {
		slot, freeSlots = freeSlots[last], freeSlots[:last]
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

func (g *G) updateSlot() {
	if g.slot == nil {
		g.slot = takeSlot()
	}
	if g.slot != nil && g.changed {
		g.changed = false
		littleEndian.PutUint64(g.slot[slotTask:], g.ID)
		fillSlot(g.slot, g.first, g.waits, g.holds)
	}
}

func (g *G) releaseSlot() {
	if g.slot != nil {
		fillSlot(g.slot, pin{}, nil, nil)
		freeSlots, g.slot = push(freeSlots, g.slot), nil
	}
}

func fillSlot(slot []byte, first pin, waits []pin, holds []lockHold) {
	first.store(slot[slotFirst:])
	for i := 0; i < waitPins; i++ {
		var p pin
		// A part of a select could look hung, so a select that does not fit is left out.
		if i < len(waits) && len(waits) <= waitPins {
			p = waits[i]
		}
		p.store(slot[slotWaits+i*longPin:])
	}
	for i := 0; i < holdPins; i++ {
		var p pin
		if i < len(holds) {
			p = holds[i].acquired
		}
		p.store(slot[slotHolds+i*shortPin:])
	}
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
