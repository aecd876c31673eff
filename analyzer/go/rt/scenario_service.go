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
	slowness      time.Duration
	wantsSnapshot bool
}

// agreement is what all services share.
type agreement struct {
	t              TB
	submitted      int   // The commands are the numbers from 1 to this.
	log            []int // The command that was first applied at each index, from index 1. A leader's no-op is 0.
	snapshotPeriod int
	hasFailed      bool
}

// fail reports the first broken check. Its name stands in for a source line, so that each check is a failure of its own.
func (a *agreement) fail(check, format string, args ...interface{}) {
	if !a.hasFailed {
		a.hasFailed = true
		src := "scenario/" + check + ":1"
		TracedTest{At(hashString(src), src, ""), a.t}.Error(fmt.Sprintf(format, args...))
	}
}

func (c *cluster) serve(m *member, receive func() (interface{}, bool)) {
	for value, ok := receive(); ok; value, ok = receive() {
		message := reflect.ValueOf(value)
		switch isSnapshot := message.FieldByName("SnapshotValid"); {
		case m.isDown || c.hasFailed:
		case isSnapshot.IsValid() && isSnapshot.Bool():
			c.install(m, message)
		case message.FieldByName("CommandValid").Bool():
			c.apply(m, int(message.FieldByName("CommandIndex").Int()), message.FieldByName("Command").Interface())
		}
		if m.slowness > 0 {
			driverSite("service").Sleep(m.slowness)
		}
	}
}

func (c *cluster) apply(m *member, index int, value interface{}) {
	command, _ := value.(int)
	switch {
	case index == 0 && m.applied == 0:
		// The course's tester tolerates the placeholder at the start of a log.
	case index < 1 || index > m.applied+1:
		c.fail("no-gap", "peer %d applies index %d after index %d", m.id, index, m.applied)
	case value != nil && (command < 1 || command > c.submitted):
		c.fail("known-command", "peer %d applies %v at index %d, which was never passed to Start", m.id, value, index)
	case index <= len(c.log) && c.log[index-1] != command:
		c.fail("same-command", "peer %d applies %s at index %d, where %s was applied before", m.id, commandName(command), index, commandName(c.log[index-1]))
	case index > m.applied:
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

func (c *cluster) install(m *member, message reflect.Value) {
	snapshot, index := message.FieldByName("Snapshot").Bytes(), int(message.FieldByName("SnapshotIndex").Int())
	// In 2021 and 2022, the service asks first.
	raft, asks := m.raft.(interface {
		CondInstallSnapshot(term, index int, snapshot []byte) bool
	})
	if asks && !raft.CondInstallSnapshot(int(message.FieldByName("SnapshotTerm").Int()), index, snapshot) {
		return
	}
	if own, ok := snapshotIndex(string(snapshot)); !ok && index > 0 {
		c.fail("whole-snapshot", "peer %d delivers a snapshot for index %d that no service has taken", m.id, index)
	} else if own != index {
		c.fail("whole-snapshot", "peer %d delivers the snapshot of index %d as that of index %d", m.id, own, index)
	}
	m.applied = index
}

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
