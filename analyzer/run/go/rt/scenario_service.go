//go:build simulation

// The service of a scenario. It consumes the apply channel, passes each message to the checks, and takes snapshots.

package rt

import (
	"fmt"
	"reflect"
)

// fail reports the first broken check, and ends the test there. The site is nil if no line is to blame.
func (a *agreement) fail(cause string, site *Site, format string, args ...interface{}) {
	if a.hasFailed {
		return
	}
	a.hasFailed = true
	if site == nil {
		site = driverSite("")
	}
	failCheck(a.t, cause, site, fmt.Sprintf(format, args...))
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
	if c.checkEntry(&m.machine, index, value, index <= m.applied && forbidsRepeats(m.raft), &c.agreement) {
		if raft, ok := m.raft.(compactor); ok && (m.wantsSnapshot || c.snapshotPeriod > 0 && (index+m.id)%c.snapshotPeriod == 0) {
			m.wantsSnapshot = false
			raft.Snapshot(index, snapshotAt(index))
		}
	}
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

// forbidsRepeats follows the lab's tester. If its message was not found, the interface shows an edition since 2023.
func forbidsRepeats(raft labRaft) bool {
	return testerForbidsRepeats || hasCourseSnapshots(raft) && !hasMethod(raft, "CondInstallSnapshot")
}

func (c *cluster) install(m *member, message reflect.Value) {
	snapshot, index := message.FieldByName("Snapshot").Bytes(), int(indexField(message, "Snapshot").Int())
	raft, asks := m.raft.(asker)
	if asks && testerAsks && !raft.CondInstallSnapshot(int(message.FieldByName("SnapshotTerm").Int()), index, snapshot) {
		m.refused = index
		return
	}
	c.checkSnapshot(&m.machine, index, snapshot, &c.agreement)
}
