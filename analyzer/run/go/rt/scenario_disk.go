//go:build simulation

// Follows the writes of a scenario's peers to their persisters, to crash a peer after one, or to blame one.

package rt

import (
	"reflect"
	"unsafe"
)

func (c *cluster) noteWrite(peer *labPeer, site *Site) {
	g := c.groupOf(peer)
	if g == nil || g.members[peer.server.id] == nil || peer.stopped {
		return
	}
	m, id := g.members[peer.server.id], peer.server.id
	index, ok := m.savedSnapshotIndex()
	if torn := &c.tornWrites[id]; !ok || !peer.has(PartLog) || index == peer.base {
		*torn = tornWrite{}
	} else if torn.base != peer.base || torn.snapshot != index {
		*torn = tornWrite{site: site, base: peer.base, snapshot: index}
		if index == 0 && peer.base == c.savedBases[id] && !m.hasWritten && c.keepsSnapshots && peer.restoreSite != nil {
			torn.site, torn.isRestore = peer.site, true
		}
	}
	c.keepsSnapshots = c.keepsSnapshots || index > 0 && index == c.savedBases[id]
	c.savedBases[id], m.hasWritten = index, true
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
