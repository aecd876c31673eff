//go:build simulation

// The service of a scenario. It consumes the apply channel, takes snapshots, and checks that all peers apply the same
// commands in order. That needs no state mapping.

package rt

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"reflect"
	"time"
)

// machine is the service of one incarnation. Its state is the agreed log up to an index.
type machine struct {
	applied       int
	highest       int // The highest index that it had reached before any snapshot arrived.
	installed     int // The index of the latest snapshot that has arrived.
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

// fail reports the first broken check, and ends the test there. The site is nil if no line is to blame.
func (a *agreement) fail(site *Site, format string, args ...interface{}) {
	if a.hasFailed {
		return
	}
	a.hasFailed = true
	if site == nil {
		site = driverSite("")
	}
	why := fmt.Sprintf(format, args...)
	TracedTest{site, a.t}.Error(why)
	g := Current()
	rec.Lock()
	defer rec.Unlock()
	g.abortTest(site, why)
}

// noteSend remembers the line at which a peer sends an ApplyMsg to its service.
func (c *cluster) noteSend(g *G, site *Site, value interface{}) {
	defer labSend(g, site, value)
	peer, message := labPeerOf(g), reflect.ValueOf(value)
	if g == c.starter && message.Kind() == reflect.Struct && message.Type().Name() == "ApplyMsg" {
		c.startService()
	}
	if peer == nil || peer.stopped || !labTaskOf(g).applying || message.Kind() != reflect.Struct || message.Type().Name() != "ApplyMsg" {
		return
	}
	if hasSnapshot(message) {
		c.snapshotSites[peer.server.id], c.canRefuse = site, peer.Conditional
	} else {
		c.commandSites[peer.server.id], c.undelivered[peer.server.id] = site, 0
		if peer.has(partApply) && !peer.Conditional && peer.base > peer.delivered {
			c.undelivered[peer.server.id] = peer.base
		}
	}
}

func hasSnapshot(message reflect.Value) bool {
	flag := message.FieldByName("SnapshotValid")
	return flag.Kind() == reflect.Bool && flag.Bool()
}

func (c *cluster) serve(m *member, receive func() (interface{}, bool)) {
	defer refuseOwnPanic()
	for value, ok := receive(); ok; value, ok = receive() {
		message := reflect.ValueOf(value)
		switch {
		case m.isDown || c.hasFailed:
		case hasSnapshot(message):
			c.install(m, message)
		case message.FieldByName("CommandValid").Bool():
			c.apply(m, int(indexField(message, "Command").Int()), message.FieldByName("Command").Interface())
		}
		if m.slowness > 0 {
			driverSite("service").Sleep(m.slowness)
		}
	}
}

func (c *cluster) apply(m *member, index int, value interface{}) {
	command, _ := value.(int)
	if command < 0 {
		command = 0 // A solution may choose any value for its no-ops.
	}
	site, torn, promised := c.commandSites[m.id], c.tornWrites[m.id], c.promised.get(uint64(command))
	if m.hasUnknownStart && 0 < index && index <= len(c.log)+1 {
		m.applied, m.hasUnknownStart = index-1, false
	}
	switch {
	case index == 0 && (m.applied == 0 || command == 0):
		// The course's tester tolerates the placeholder at the start of a log.
	case index > m.applied+1 && m.life > 0 && torn.snapshot == m.applied && torn.base == index-1:
		c.fail(torn.site, "%s; after a restart, it applies index %d first", torn.describe(m.id), index)
	case index > m.applied+1 && m.applied < m.highest && c.canRefuse:
		c.fail(nil, "CondInstallSnapshot of peer %d accepts the snapshot of index %d after index %d", m.id, m.applied, m.highest)
	case index > m.applied+1 && m.applied < m.highest:
		c.fail(c.snapshotSites[m.id], "peer %d delivers the snapshot of index %d after index %d, and then applies index %d", m.id, m.applied, m.highest, index)
	case index > m.applied+1 && index == c.undelivered[m.id]+1:
		c.fail(site, "peer %d applies index %d before it delivers the snapshot of index %d", m.id, index, index-1)
	case index > 1 && m.applied == 0 && m.life > 0:
		c.fail(site, "peer %d applies index %d first, but its persister had no snapshot when it restarted", m.id, index)
	case index < 1 || index > m.applied+1 || index <= m.applied && forbidsRepeats(m.raft):
		previous := "index"
		if m.installed > 0 && m.installed == m.applied {
			previous = "the snapshot of index"
		}
		c.fail(site, "peer %d applies index %d after %s %d", m.id, index, previous, m.applied)
	case command > c.submitted:
		c.fail(site, "peer %d applies %v at index %d, which was never passed to Start", m.id, value, index)
	case index <= len(c.log) && c.log[index-1] != command:
		c.fail(nil, "peer %d applies %s at index %d, where %s was applied before", m.id, commandName(command), index, commandName(c.log[index-1]))
	case promised > 0 && promised != index:
		c.fail(nil, "Start has returned index %d for command %d, but peer %d applies it at index %d", promised, command, m.id, index)
	case index > m.applied:
		c.promised.del(uint64(command))
		if m.applied = index; index > len(c.log) {
			c.log = push(c.log, command)
		}
		if raft, ok := m.raft.(compactor); ok && (m.wantsSnapshot || c.snapshotPeriod > 0 && (index+m.id)%c.snapshotPeriod == 0) {
			m.wantsSnapshot = false
			raft.Snapshot(index, snapshotAt(index))
		}
	}
}

func commandName(command int) string {
	if command == 0 {
		return "nil"
	}
	return fmt.Sprint("command ", command)
}

type compactor interface {
	Snapshot(index int, snapshot []byte)
}

// asker is the Raft of 2021 and 2022, whose service asks before it installs a snapshot.
type asker interface {
	CondInstallSnapshot(term, index int, snapshot []byte) bool
}

// testerAsks holds if the lab's own tester calls CondInstallSnapshot.
var testerAsks bool

func hasMethod(raft labRaft, name string) bool {
	return raft != nil && reflect.ValueOf(raft).MethodByName(name).IsValid()
}

// hasCourseSnapshots is false if the solution has changed the signature of either method.
func hasCourseSnapshots(raft labRaft) bool {
	_, compacts := raft.(compactor)
	_, asks := raft.(asker)
	return compacts && (asks || !testerAsks)
}

// forbidsRepeats is true for the editions since 2023. Earlier testers may ignore an entry that they already have.
func forbidsRepeats(raft labRaft) bool {
	return hasCourseSnapshots(raft) && !hasMethod(raft, "CondInstallSnapshot")
}

func (c *cluster) install(m *member, message reflect.Value) {
	snapshot, index := message.FieldByName("Snapshot").Bytes(), int(indexField(message, "Snapshot").Int())
	raft, asks := m.raft.(asker)
	if asks && testerAsks && !raft.CondInstallSnapshot(int(message.FieldByName("SnapshotTerm").Int()), index, snapshot) {
		return
	}
	own, ok := snapshotIndex(string(snapshot))
	for peer, torn := range c.tornWrites {
		if own != index && torn.snapshot == own && torn.base == index {
			c.fail(torn.site, "%s; peer %d then delivers a snapshot with the wrong contents", torn.describe(peer), m.id)
		}
	}
	if !ok && index > 0 {
		c.fail(c.snapshotSites[m.id], "peer %d delivers a snapshot for index %d that no service has taken", m.id, index)
	} else if own != index {
		c.fail(c.snapshotSites[m.id], "peer %d delivers the snapshot of index %d as that of index %d", m.id, own, index)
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
