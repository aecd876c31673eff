// Checks that all peers of a scenario apply the same commands in order. That needs no state mapping. This file has no
// build tag, so that a plain test can run the vectors that it shares with the Rust driver.

package rt

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"time"
)

// machine is the service of one incarnation. Its state is the agreed log up to an index.
type machine struct {
	id, life      int // The peer, and how often it has restarted.
	applied       int
	highest       int // The highest index that it had reached before any snapshot arrived.
	installed     int // The index of the latest snapshot that has arrived.
	refused       int // The index of the latest snapshot that CondInstallSnapshot has refused.
	slowness      time.Duration
	wantsSnapshot bool
	// Its persister had a snapshot in a format of the solution's own, so its first entry shows where it continues.
	hasUnknownStart bool
}

// agreement is what all services share.
type agreement struct {
	t              TB
	submitted      int        // The commands are the numbers from 1 to this.
	log            []int      // The command that was first applied at each index, from index 1. A leader's no-op is 0.
	promised       table[int] // By command, the index that Start has returned, until the command is first applied.
	snapshotPeriod int
	canRefuse      bool // CondInstallSnapshot is no stub.
	hasFailed      bool
	// By peer, the lines of its latest sends to the service.
	commandSites, snapshotSites [5]*Site
	// By peer, the index of a snapshot that it had installed but not sent when it last sent a command, or 0.
	undelivered    [5]int
	tornWrites     [5]tornWrite
	savedBases     [5]int // The index of the snapshot in each persister.
	keepsSnapshots bool   // A write has kept the snapshot of the previous one.
}

// tornWrite has left a log and a snapshot in a persister that do not belong together. That only matters once they are read.
type tornWrite struct {
	site           *Site
	base, snapshot int  // The index after which the log begins, and that of the snapshot.
	isRestore      bool // The site is that of the restart, which has not read the snapshot.
}

func (w tornWrite) cause() string {
	if w.isRestore {
		return causeErasedSnapshot
	}
	return causeTornWrite
}

func (w tornWrite) describe(peer int) string {
	if w.isRestore {
		return fmt.Sprintf("peer %d restarts with a snapshot up to index %d, and its first write erases it", peer, w.base)
	}
	snapshot := "no snapshot"
	if w.snapshot > 0 {
		snapshot = fmt.Sprint("the snapshot of index ", w.snapshot)
	}
	return fmt.Sprintf("peer %d persists a log that begins after index %d together with %s", peer, w.base, snapshot)
}

// failer reports a broken check. It is no closure, which the race detector would see.
type failer interface {
	fail(cause string, site *Site, format string, args ...interface{})
}

// A deliveryCheck records which peer and index have failed a check, for the analyzer.
type deliveryCheck struct {
	test        failer
	peer, index int
}

func (c deliveryCheck) fail(cause string, site *Site, format string, args ...interface{}) {
	noteDetails("checked_peer", c.peer, "checked_index", c.index)
	c.test.fail(cause, site, format, args...)
}

// restore starts a service from the snapshot in its persister.
func (m *machine) restore(saved string) {
	m.applied, _ = snapshotIndex(saved)
	m.hasUnknownStart = m.applied == 0 && saved != ""
}

// checkEntry applies an entry if it is valid and new, and reports whether it has.
func (a *agreement) checkEntry(m *machine, index int, value interface{}, isForbiddenRepeat bool, driver failer) bool {
	test := deliveryCheck{driver, m.id, index}
	command, _ := value.(int)
	if command < 0 {
		command = 0 // A solution may choose any value for its no-ops.
	}
	site, torn, promised := a.commandSites[m.id], a.tornWrites[m.id], a.promised.get(uint64(command))
	if m.hasUnknownStart && 0 < index && index <= len(a.log)+1 {
		m.applied, m.hasUnknownStart = index-1, false
	}
	switch {
	case index == 0 && (m.applied == 0 || command == 0):
		// The course's tester tolerates the placeholder at the start of a log.
	case index > m.applied+1 && m.life > 0 && torn.snapshot == m.applied && torn.base == index-1:
		test.fail(torn.cause(), torn.site, "%s; after a restart, it applies index %d first", torn.describe(m.id), index)
	case index > m.applied+1 && m.applied < m.highest && a.canRefuse:
		test.fail(causeWrongResult, nil, "CondInstallSnapshot of peer %d accepts the snapshot of index %d after index %d", m.id, m.applied, m.highest)
	case index > m.applied+1 && m.applied < m.highest:
		test.fail(causeSnapshotOrder, a.snapshotSites[m.id], "peer %d delivers the snapshot of index %d after index %d, and then applies index %d", m.id, m.applied, m.highest, index)
	case index > m.applied+1 && index == m.refused+1:
		test.fail(causeWrongDelivery, nil, "peer %d refuses the snapshot of index %d when its service asks, and then applies index %d after index %d", m.id, m.refused, index, m.applied)
	case index > m.applied+1 && index == a.undelivered[m.id]+1:
		test.fail(causeSnapshotOrder, site, "peer %d applies index %d before it delivers the snapshot of index %d", m.id, index, index-1)
	case index > 1 && m.applied == 0 && m.life > 0:
		test.fail(causeWrongDelivery, site, "peer %d applies index %d first, but its persister had no snapshot when it restarted", m.id, index)
	case index < 1 || index > m.applied+1 || isForbiddenRepeat:
		cause, previous := causeWrongDelivery, "index"
		if m.installed > 0 && m.installed == m.applied {
			cause, previous = causeSnapshotOrder, "the snapshot of index"
		}
		test.fail(cause, site, "peer %d applies index %d after %s %d", m.id, index, previous, m.applied)
	case command > a.submitted:
		test.fail(causeWrongCommand, site, "peer %d applies %v at index %d, which was never passed to Start", m.id, value, index)
	case index <= len(a.log) && a.log[index-1] != command:
		test.fail(causeWrongCommand, nil, "peer %d applies %s at index %d, where %s was applied before", m.id, commandName(command), index, commandName(a.log[index-1]))
	case promised > 0 && promised != index:
		test.fail(causeWrongResult, nil, "Start has returned index %d for command %d, but peer %d applies it at index %d", promised, command, m.id, index)
	case index > m.applied:
		a.promised.del(uint64(command))
		if m.applied = index; index > len(a.log) {
			a.log = push(a.log, command)
		}
		return true
	}
	return false
}

func commandName(command int) string {
	if command == 0 {
		return "nil"
	}
	return fmt.Sprint("command ", command)
}

// checkSnapshot installs a snapshot that a peer has delivered.
func (a *agreement) checkSnapshot(m *machine, index int, snapshot []byte, driver failer) {
	test := deliveryCheck{driver, m.id, index}
	own, ok := snapshotIndex(string(snapshot))
	for peer, torn := range a.tornWrites {
		if own != index && torn.snapshot == own && torn.base == index {
			test.fail(torn.cause(), torn.site, "%s; peer %d then delivers a snapshot with the wrong contents", torn.describe(peer), m.id)
		}
	}
	if !ok && index > 0 {
		test.fail(causeWrongDelivery, a.snapshotSites[m.id], "peer %d delivers a snapshot for index %d that no service has taken", m.id, index)
	} else if own != index {
		test.fail(causeWrongDelivery, a.snapshotSites[m.id], "peer %d delivers the snapshot of index %d as that of index %d", m.id, own, index)
	}
	if m.applied > m.highest {
		m.highest = m.applied
	}
	m.applied, m.installed, m.hasUnknownStart = index, index, false
}

const maxSnapshotSize = 8

// snapshotAt encodes an index as package gob does. The course's snapshots begin in that way, and some solutions read that.
func snapshotAt(index int) []byte {
	number := bytes.TrimLeft(binary.BigEndian.AppendUint32(nil, uint32(2*index)), "\x00")
	if index >= 64 {
		number = append([]byte{byte(-len(number))}, number...)
	}
	return append([]byte{byte(2 + len(number)), 4, 0}, number...)
}

func snapshotIndex(snapshot string) (index int, ok bool) {
	start := 3
	if len(snapshot) > 4 {
		start = 4
	}
	for i := start; i < len(snapshot); i++ {
		index = index<<8 | int(snapshot[i])
	}
	if string(snapshotAt(index/2)) != snapshot {
		return 0, false
	}
	return index / 2, true
}

// describeProgress says how far the peers have come, given the one that has applied least.
func (a *agreement) describeProgress(slowest *machine) string {
	if slowest.applied == len(a.log) {
		return "no peer applies a new command"
	}
	return fmt.Sprintf("the service of peer %d has received %d of %d entries", slowest.id, slowest.applied, len(a.log))
}
