//go:build simulation

// Follows the writes of a scenario's peers to their persisters, to crash a peer after one, or to blame one.

package rt

import (
	"fmt"
	"reflect"
	"unsafe"
)

// tornWrite has left a log and a snapshot in a persister that do not belong together. That only matters once they are read.
type tornWrite struct {
	site           *Site
	base, snapshot int // The index after which the log begins, and that of the snapshot.
}

func (w tornWrite) describe(peer int) string {
	snapshot := "no snapshot"
	if w.snapshot > 0 {
		snapshot = fmt.Sprint("the snapshot of index ", w.snapshot)
	}
	return fmt.Sprintf("peer %d persists a log that begins after index %d together with %s", peer, w.base, snapshot)
}

func (c *cluster) noteWrite(peer *labPeer, site *Site) {
	id := peer.server.id
	m := c.members[id]
	if m == nil || peer.stopped {
		return
	}
	index, ok := m.savedSnapshotIndex()
	if torn := &c.tornWrites[id]; !ok || !peer.has(PartLog) || index == peer.base {
		*torn = tornWrite{}
	} else if torn.base != peer.base || torn.snapshot != index {
		*torn = tornWrite{site, peer.base, index}
	}
	if m.writesUntilCrash--; m.writesUntilCrash == 0 && !m.isDown {
		c.crash(m)
	}
}

// savedSnapshotIndex reads the persister's field, because its lock would change the schedule.
func (m *member) savedSnapshotIndex() (index int, ok bool) {
	field := m.disk.Elem().FieldByName("snapshot")
	if !field.IsValid() || field.Type() != reflect.TypeOf([]byte(nil)) {
		return 0, false
	}
	snapshot := *(*string)(unsafe.Pointer(field.UnsafeAddr()))
	if snapshot == "" || len(snapshot) > maxSnapshotSize {
		return 0, snapshot == ""
	}
	return snapshotIndex(privateCopy(snapshot))
}

func (c *cluster) crashBeforeReply(m *member, when leg) {
	switch {
	case m == nil || !m.crashesOnPersist || m.isDown:
	case when == handlerBegins:
		m.stateBefore = m.read("ReadRaftState")
	case m.stateBefore != m.read("ReadRaftState"):
		c.crash(m)
	}
}
