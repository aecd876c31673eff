//go:build simulation && linux

// Checks a scenario's nodes before the first fault and after the last one.

package rt

import (
	"fmt"
	"reflect"
	"strings"
	"time"
)

// patientCall is how many timeouts a check waits for one answer.
const patientCall = 10

const unwrittenKey = "k0"

type appliedCommand struct {
	command string
	by      int
}

// fail ends the test in the trace at once, so that a report shows the state of that moment.
func (w *world) fail(cause string, site *Site, format string, args ...interface{}) {
	if w.hasFailed {
		return
	}
	w.noteMemoryOfC()
	w.hasFailed, w.isOver = true, true
	failCheck(w.t, cause, site, fmt.Sprintf(format, args...))
}

// lineOf gives a failed check the line of one of the test's functions. A search tells failures apart by their lines.
func lineOf(function interface{}) *Site {
	// The last frame is the function itself, even if it begins with an inlined call.
	frames := framesAt(uint64(reflect.ValueOf(function).Pointer()) + 1)
	return frames[len(frames)-1].site()
}

func (h *host) checkApplied(index uint64, command string) {
	first := h.commands.get(index)
	h.applied = index
	switch {
	case command == "":
	case first.command == "":
		h.lastCommand = max(h.lastCommand, index)
		h.commands.put(index, appliedCommand{command, h.id})
	case privateCopy(first.command) != command:
		h.fail(causeNodesDisagree, userSite(Current()), "the nodes disagree: node %d applies %.60q at index %d, where node %d has applied %.60q",
			h.id, command, index, first.by, privateCopy(first.command))
	}
}

// patience returns how long a healthy cluster may take for one step of a check.
func (w *world) patience() time.Duration { return max(recoveryTime, 30*w.Timeout) }

// deadline paces the attempts of a check.
type deadline struct {
	*world
	at    uint64
	pause time.Duration
}

func (w *world) deadline(limit time.Duration) *deadline {
	return &deadline{w, now() + uint64(limit), w.Timeout / 4}
}

// retry waits for the next attempt, and reports whether there is one.
func (d *deadline) retry() bool {
	d.sleep(d.pause)
	d.pause = min(d.pause*5/4, 4*d.Timeout)
	return now() < d.at && !d.hasFailed
}

// callAny tries each node in turn. If none answers, it returns their errors.
func (w *world) callAny(first *host, key string, isPut bool) (h *host, result, errors string) {
	h = first
	for range w.hosts {
		value := ""
		if isPut {
			key, value = w.newWrite()
		}
		result, err := h.call(checkingClient, key, value, patientCall)
		if err == nil {
			return h, result, ""
		}
		errors, h = errors+fmt.Sprintf("; node %d: %.100v", h.id, err), w.next(h)
	}
	return nil, "", errors[len("; "):]
}

// awaitCall repeats that until the deadline.
func (d *deadline) awaitCall(first *host, key string, isPut bool) (h *host, result, errors string) {
	for {
		if h, result, errors = d.callAny(first, key, isPut); h != nil || !d.retry() {
			return h, result, errors
		}
	}
}

// warmUp checks that the test's functions work, and then starts the clients.
func (w *world) warmUp() {
	const prefix = "the system does not work even without faults: "
	site := lineOf(w.Start)
	w.areInitialized = make(chan struct{})
	w.clients.spawn("init", w.initializeClients)
	<-w.areInitialized
	d := w.deadline(w.patience())
	if h, _, errors := d.awaitCall(w.hosts[0], "", true); h == nil {
		w.fail(causeFailsWithoutFaults, site, prefix+"no Put succeeds within %v (%s)", w.patience(), errors)
		return
	}
	for _, want := range [2]*request{w.written[0], {key: unwrittenKey}} {
		h, got, errors := d.awaitCall(w.latest, want.key, false)
		for h != nil && got != want.value && d.retry() {
			h, got, errors = d.awaitCall(w.latest, want.key, false)
		}
		if h == nil {
			w.fail(causeFailsWithoutFaults, site, prefix+"Get(%q) should return %q, but fails (%s)", want.key, want.value, errors)
		} else if got != want.value {
			w.fail(causeFailsWithoutFaults, site, prefix+"Get(%q) should return %q, but node %d returns %.60q", want.key, want.value, h.id, got)
		}
	}
	if problem := w.tryRegister(d); problem != "" {
		w.fail(causeFailsWithoutFaults, site, prefix+"%s", problem)
	}
	w.startClients()
	w.sleep(2 * w.Timeout)
}

func (w *world) initializeClients() {
	initialize()
	w.c.areClientsInitialized = true
	close(w.areInitialized)
}

func (w *world) checkRecovery(limit time.Duration) {
	w.sleep(2 * w.Timeout)
	w.isOver = true
	w.checkProgress(limit)
	goal := w.goal()
	for _, h := range w.hosts {
		h.checkCatchUp(goal, limit)
	}
	for i := 0; i < len(sharedKeys) && !w.StaleReads && !w.hasFailed; i++ {
		w.callAny(w.latest, sharedKeys[i], false)
	}
	w.readRegister()
	for _, write := range w.written {
		w.checkWrite(write, limit)
	}
}

// checkProgress needs one write to succeed or, in a quiet ending, one read.
func (w *world) checkProgress(limit time.Duration) {
	h, _, errors := w.deadline(limit).awaitCall(w.latest, unwrittenKey, !w.isQuiet)
	if h != nil {
		return
	}
	// A write that hangs has the same causes as a node that stays behind. One that is refused has others.
	site := lineOf(w.Put)
	if strings.Contains(errors, errNoAnswer.Error()) {
		site = userSite(w.driver)
	}
	call := "Put"
	if w.isQuiet {
		call = "Get"
	}
	w.fail(causeNoProgress, site, "no progress: no %s succeeds within %v after the last fault (%s)", call, limit, errors)
}

// goal returns the index that each member must apply.
func (w *world) goal() uint64 {
	if !w.isQuiet {
		return w.latest.applied
	}
	// The node that has acknowledged the last write may be behind by now.
	highest := uint64(0)
	for _, h := range w.hosts {
		if !h.isRemoved {
			highest = max(highest, h.progress())
		}
	}
	// A snapshot can end at an entry without a command, which the other nodes never report.
	return min(highest, w.lastCommand)
}

// progress returns how far the node has applied the log.
func (h *host) progress() uint64 {
	// A state machine on the disk applies nothing after a restart, until there is a new write.
	if h.isQuiet && h.applied == 0 {
		return h.appliedBefore
	}
	return h.applied
}

func (h *host) isBehind(goal uint64) bool {
	hasCaughtUp := h.canServe() && h.progress() >= goal
	return !h.isRemoved && !hasCaughtUp
}

func (h *host) checkCatchUp(goal uint64, limit time.Duration) {
	for d := h.deadline(limit); h.isBehind(goal) && d.retry(); {
		h.callAgain()
	}
	switch {
	case h.isRemoved:
	case !h.canServe():
		h.fail(causeNoRestart, lineOf(h.Start), "a node does not restart: Start of node %d has not set its State %v after the last fault", h.id, limit)
	case h.progress() < goal:
		h.fail(causeNodeBehind, userSite(h.driver), "a node stays behind: node %d has applied index %d of %d, %v after the last fault",
			h.id, h.progress(), goal, limit)
	}
}

// callAgain helps a node that only learns of the last entry from a later one. In a quiet ending, it only reads.
func (w *world) callAgain() { w.callAny(w.latest, unwrittenKey, !w.isQuiet) }

// latestMember returns the node that has last acknowledged a write, or the next one that has not been removed.
func (w *world) latestMember() *host {
	h := w.latest
	for i := 0; i < w.Nodes && h.isRemoved; i++ {
		h = w.next(h)
	}
	return h
}

// checkWrite reads an acknowledged write back. If reads may be stale, each node that answers must come to have it.
func (w *world) checkWrite(write *request, limit time.Duration) {
	readers := w.hosts
	if !w.StaleReads {
		readers = []*host{w.latestMember()}
	}
	key, value := privateCopy(write.key), privateCopy(write.value)
	for _, reader := range readers {
		if w.hasFailed || reader.isRemoved {
			continue
		}
		d := w.deadline(limit)
		h, got, errors := d.awaitCall(reader, key, false)
		for h != nil && got != value && d.retry() {
			w.callAgain()
			h, got, errors = d.awaitCall(reader, key, false)
		}
		if h == nil {
			w.fail(causeNoProgress, lineOf(w.Put), "no progress: no Get succeeds within %v after the last fault (%s)", limit, errors)
		} else if got != value && !h.isRemoved {
			w.failWrite(write, h, got, limit)
		}
	}
}

// failWrite reports that reader lacks a write. That is not lost if another node still returns it.
func (w *world) failWrite(write *request, reader *host, got string, limit time.Duration) {
	key, value := privateCopy(write.key), privateCopy(write.value)
	problem := "an acknowledged write is lost"
	for _, other := range w.hosts {
		if !w.StaleReads || other == reader || other.isRemoved {
			continue
		}
		if result, err := other.call(checkingClient, key, "", patientCall); err == nil && result == value {
			problem = fmt.Sprintf("a node lacks a write that node %d has", other.id)
			break
		}
	}
	noteDetails("unread", value, "reader", fmt.Sprint(reader.id))
	w.fail(causeUnreadWrite, lineOf(w.Get), "%s: node %d has acknowledged %s = %s, but node %d returns %.60q %v after the last fault",
		problem, write.host.id, key, value, reader.id, got, limit)
}
