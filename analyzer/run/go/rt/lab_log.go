// Records the log and the snapshots of a Raft solution. Solutions index their logs in different ways, for
// example with a dummy entry or relative to a snapshot, so indexes are converted to those of the Raft paper.

package rt

import (
	"reflect"
	"strconv"
	"unsafe"
)

// logLayout describes how a solution numbers its log. It is learned from a new peer and from the first snapshot.
type logLayout uint16

const (
	zeroBased         logLayout = 1 << iota // the first entry has index 0
	initialDummy                            // a new log has one placeholder
	offsetIsNext                            // the offset is the first index after the snapshot
	snapshotSeen                            // snapshotDummy is known
	snapshotDummy                           // a compacted log starts with a placeholder
	relativeIndexes                         // commitIndex, nextIndex and matchIndex count from the snapshot
	exclusiveCommit                         // commitIndex is the first index that is not committed
	exclusiveMatch                          // matchIndex is the first index that is not acknowledged
	negativeOffset                          // the offset is -1 until the first snapshot; other processes are not told
	absoluteProgress                        // despite relativeIndexes, nextIndex and matchIndex count from the start
	oneBasedSnapshots                       // despite zeroBased, InstallSnapshot carries the service's index
)

var (
	layout logLayout
	// hasOtherIndexes holds if the index that an entry stores is not its place in the log. It may skip no-op entries.
	hasOtherIndexes bool
	// commitStartsNegative holds if a new peer's commitIndex is -1. Its first entry may then have the index 0.
	commitStartsNegative bool
)

func (l logLayout) count(flag logLayout) int {
	if l&flag != 0 {
		return 1
	}
	return 0
}

type logEntry struct {
	term    int
	command interface{}
	digest  interface{}
	whole   uint64 // In a node, its hashEntry.
}

type logShadow struct {
	base        int        // the last index of the snapshot
	entries     []logEntry // from base+1
	extent      logExtent
	hadEntries  bool
	latestOffer int   // the index of the latest snapshot from the service or a leader
	offered     []int // all those indexes, until the mapping is confirmed
	compaction  *Site // a compaction that waits for commitIndex to reach it
	baseTerm    int
	delivered   int             // the latest index sent to the service, as an entry or as a snapshot
	applied     int             // the latest index sent as an entry, which shows that the entry is committed
	takesBack   bool            // the peer has received from its own apply channel, so a send is no delivery
	covered     int             // the service has, or will get, a snapshot up to here
	staleAt     table[*Site]    // by index, where a snapshot was accepted or queued that the service may have passed
	queued      []queuedMessage // the offers of snapshots that have no answer yet, and the entries behind them
}

// logExtent is the length of the solution's slice, and its own last index if it has one.
type logExtent struct{ length, end int }

func (p *labPeer) readExtent() logExtent {
	return logExtent{p.state.Read(PartLog, 0), p.state.Read(PartEnd, 0)}
}

// noteLogWrite finds the line of a truncation among the writes of one critical section.
func (p *labPeer) noteLogWrite(t *labTask, site *Site) {
	if t.dirty&PartLog == 0 {
		t.truncationSite, t.hasShortenedLog = site, false
	}
	if t.hasShortenedLog || !p.has(PartLog&^p.Stored) {
		return
	}
	if now := p.readExtent(); now.length < p.extent.length || now.end < p.extent.end {
		t.truncationSite, t.hasShortenedLog = site, true
	}
}

func (l *logShadow) last() int { return l.base + len(l.entries) }

func (l *logShadow) at(index int) *logEntry {
	if index <= l.base || index > l.last() {
		return nil
	}
	return &l.entries[index-l.base-1]
}

func (l *logShadow) absolute(index int) int {
	return index + layout.count(zeroBased) + l.base*layout.count(relativeIndexes)
}

// absoluteProgress is the same for nextIndex and matchIndex.
func (l *logShadow) absoluteProgress(index int) int {
	return l.absolute(index) - l.base*layout.count(absoluteProgress)
}

// commandDigest identifies a command by what survives gob encoding.
func commandDigest(command interface{}) interface{} {
	if n, ok := command.(int); ok && n >= 0 {
		return n
	}
	return strconv.FormatUint(hashValue(reflect.ValueOf(command), 0)>>16, 36)
}

// hashValue is 0 for zero values, which gob omits. It skips maps and slices, which a service may be modifying.
func hashValue(v reflect.Value, depth int) (hash uint64) {
	const mix = 0x9e3779b97f4a7c15
	switch v = indirect(v); {
	case v.CanInt():
		hash = uint64(v.Int())
	case v.CanUint():
		hash = v.Uint()
	case v.Kind() == reflect.String && v.Len() > 0:
		hash = hashString(v.String())
	case v.Kind() == reflect.Struct && depth < 4:
		for i := 0; i < v.NumField(); i++ {
			if field := v.Field(i); field.CanInterface() {
				hash = hash*mix + hashValue(field, depth+1)
			}
		}
	}
	return hash * mix
}

func sameObject(a, b interface{}) bool {
	return *(*[2]uintptr)(unsafe.Pointer(&a)) == *(*[2]uintptr)(unsafe.Pointer(&b))
}

// readBase returns the last index of the solution's snapshot. Expected is that of the snapshot being handled, or 0.
func (p *labPeer) readBase(length, expected int) (base int) {
	if p.has(PartOffset) {
		base = p.state.Read(PartOffset, 0)
		if base > 0 || layout&negativeOffset != 0 {
			base += layout.count(zeroBased)
		}
		if layout&snapshotSeen == 0 && expected > 0 && base == expected+1 {
			layout |= offsetIsNext
		}
		base -= layout.count(offsetIsNext)
	} else if p.Indexed && length > 0 {
		if _, base, _ = p.state.Entry(0); base == 1 && layout&initialDummy == 0 {
			return 0
		}
		if layout&initialDummy != 0 {
			base += layout.count(zeroBased)
		}
	}
	if base < 0 {
		return 0
	}
	return base
}

// placeholders returns the number of slots before the entry at base+1. Only 0 and 1 are plausible.
func (p *labPeer) placeholders(base, length int) int {
	if length == 0 {
		if base > 0 {
			layout |= snapshotSeen
		}
		return 0
	}
	term, _, command := p.state.Entry(0)
	_, last, _ := p.state.Entry(length - 1)
	count := length - (last + layout.count(zeroBased) - base)
	switch {
	case base == 0 && term <= 0 && command == nil:
		return 1
	case base == 0:
		return layout.count(initialDummy)
	case p.Indexed && !hasOtherIndexes && (count == 0 || count == 1):
	case layout&snapshotSeen != 0:
		return layout.count(snapshotDummy)
	case base < p.last() && length >= p.last()-base:
		count = length - (p.last() - base)
	case command == nil:
		count = 1
	default:
		count = length
	}
	if layout |= snapshotSeen; count == 1 {
		layout |= snapshotDummy
	}
	return count
}

// usedLength omits the stale slots of a slice that the solution overwrites instead of truncating.
func (p *labPeer) usedLength(base, skip, length int) int {
	if !p.has(PartEnd) {
		return length
	}
	if used := skip + p.state.Read(PartEnd, 0) + layout.count(zeroBased) - base; skip <= used && used < length {
		return used
	}
	return length
}

// extend copies the solution's entries from a position on, and returns them as the field of an event.
func (p *labPeer) extend(position, length int) []interface{} {
	added := make([]interface{}, 0, length-position)
	for ; position < length; position++ {
		term, index, command := p.state.Entry(position)
		if p.Indexed && p.base == 0 && p.has(PartOffset) && index+layout.count(zeroBased) != p.last()+1 {
			hasOtherIndexes = true
		}
		entry := logEntry{term: term, command: command, digest: commandDigest(command)}
		if p.node != nil && p.node.process != nil {
			entry.whole = hashEntry(reflect.ValueOf(p.node.WholeEntry(position)))
		}
		p.entries, p.hadEntries = push(p.entries, entry), true
		added = append(added, Fields{"term", term, "digest", entry.digest})
	}
	return added
}

// hasNegativePlaceholder reports whether the only entry of a new log has the index -1.
func (p *labPeer) hasNegativePlaceholder() bool {
	if p.has(PartOffset) {
		return p.state.Read(PartOffset, 0) == -1
	}
	_, index, _ := p.state.Entry(0)
	return p.Indexed && index == -1
}

func (p *labPeer) recordInitialLog(g *G, restored bool) {
	p.state.CopyLog()
	p.extent = p.readExtent()
	length := p.extent.length
	if !restored {
		if length == 1 {
			layout |= initialDummy
		}
		if length > 1 {
			p.fail(g, p.site, indexParts, "log", "a new peer's log has "+strconv.Itoa(length)+" entries")
		} else if p.has(PartCommit) && p.state.Read(PartCommit, 0) == -1 {
			commitStartsNegative = true
			if length == 0 || p.hasNegativePlaceholder() {
				layout |= zeroBased
			}
		} else if p.has(PartCommit) && p.state.Read(PartCommit, 0) == 1 {
			layout |= exclusiveCommit
		}
		if p.state.Read(PartOffset, 0) == 1 {
			layout |= offsetIsNext
		} else if p.has(PartOffset) && p.state.Read(PartOffset, 0) == -1 {
			layout |= negativeOffset
		}
		if p.has(PartLog) {
			// The log is known to be empty, even in a test that never appends.
			g.Emit(p.site, "log.append", "first", 1, "entries", []interface{}{})
		}
		return
	}
	if p.node != nil && p.scope.Inc == 0 && p.has(PartCommit) && p.state.Read(PartCommit, 0) == -1 {
		layout |= zeroBased
	}
	base := p.readBase(length, 0)
	skip := p.placeholders(base, length)
	if skip > 1 {
		p.fail(g, p.site, indexParts, "snapshot_index", "the first index of the restored log is unknown")
		return
	}
	if p.base, p.commit, p.covered, p.hadEntries = base, base, base, true; base > 0 {
		p.delivered = base // No earlier entry can still be on its way to the service.
		g.Emit(p.restoreSite, "snapshot", "last_index", base, "how", "installed", "restored", true)
		p.checkSnapshotTerm(g, p.restoreSite, "restores")
	}
	g.Emit(p.orRestoreSite(p.restoredLogSite), "log.append", "first", base+1, "entries", p.extend(skip, p.usedLength(base, skip, length)), "restored", true)
	if start := labTaskOf(g).serviceStart; p.has(PartLog) && start == base+1 && start <= p.last() {
		p.cover(g, p.restoreSite, start) // A log may keep the last entry of its snapshot, besides a placeholder.
	}
	if p.rawCommit = p.absolute(p.readCommit()); p.has(PartCommit) && p.rawCommit > base {
		p.commit = p.rawCommit
		g.Emit(p.site, "commit", "index", p.commit, "restored", true)
	}
}

func (p *labPeer) recordLog(g *G, t *labTask, dirty Parts) {
	site := t.site(PartOffset)
	if dirty&PartLog != 0 {
		site = t.site(PartLog)
		p.state.CopyLog()
	}
	p.extent = p.readExtent()
	length := p.extent.length
	expected := t.snapshot
	if expected == 0 && len(p.offered) == 1 {
		expected = p.latestOffer
	}
	base := p.readBase(length, expected)
	skip, oldLast := p.placeholders(base, length), p.last()
	if dirty&PartLog == 0 && base > p.base && len(p.entries) > 0 && p.node == nil {
		p.fail(g, site, indexParts, "snapshot_index", "the mapped field changes while the log stays as it is")
		return
	}
	if !p.verifyBase(g, t, site, base, skip, length) {
		return
	}
	if base != p.base {
		if dirty&PartLog != 0 && t.hasShortenedLog {
			site = t.truncationSite
		}
		if dirty&PartCommit != 0 && t.handling == nil && !p.ResetsCommit && isShifted(p.rawCommit-layout.count(zeroBased), p.readCommit(), base) {
			layout |= relativeIndexes
		}
		if layout&relativeIndexes != 0 && p.role == RoleLeader && dirty&progressParts == 0 {
			layout |= absoluteProgress
		}
		p.moveBase(g, site, base, base+length-skip)
		if t.snapshotSite == nil {
			t.snapshotSite = site
		}
	}
	same, length := 0, p.usedLength(base, skip, length)
	for ; same < len(p.entries) && skip+same < length; same++ {
		term, _, command := p.state.Entry(skip + same)
		old := &p.entries[same]
		if term != old.term || !sameObject(command, old.command) && commandDigest(command) != old.digest {
			break
		}
		old.command = command
	}
	if last := base + length - skip; same < len(p.entries) {
		g.Emit(t.truncationSite, "log.truncate", "from", base+same+1)
	} else if last < oldLast {
		g.Emit(site, "log.truncate", "from", last+1)
	}
	if p.entries = p.entries[:same]; skip+same < length {
		if term, _, _ := p.state.Entry(length - 1); term == p.term && t.handling == nil {
			p.inferRole(g, site, RoleCandidate, RoleLeader)
		}
		g.Emit(site, "log.append", "first", base+same+1, "entries", p.extend(skip+same, length))
		t.firstAppended, t.appended = base+same+1, p.last()
	}
}

// isShifted reports whether an index now counts from the snapshot. A solution may keep it from becoming negative.
func isShifted(before, after, base int) bool {
	return after < before && (after == before-base || after == 0 && before < base)
}

// moveBase records a snapshot. One that covers only committed entries is a compaction, wherever it came from.
// That the service already has the snapshot says nothing about the entries that it replaces.
func (p *labPeer) moveBase(g *G, site *Site, base, last int) {
	term := 0
	if t := labTaskOf(g); t.handling != nil && (t.snapshot == 0 || t.snapshot == base) {
		term = t.handling.snapshotTerm
	}
	if labTaskOf(g).handling != nil && (base < p.delivered || base < p.commit) {
		p.staleAt.put(uint64(base), site)
	}
	// CondInstallSnapshot has no request. A request may hide the term in a struct, or have a wrong one.
	taken, key := &p.server.net.snapshotTerms, p.snapshotKey(base)
	if known := taken.get(key); known > 0 {
		term = known
	}
	entry := p.at(base)
	if entry != nil && (base <= p.commit || base <= p.applied || !p.has(PartCommit) && (term <= 0 || term == entry.term)) {
		p.compaction, p.baseTerm = site, entry.term
		taken.put(key, entry.term)
		p.entries, p.base = p.entries[base-p.base:], base
		p.cover(g, site, base)
		return
	}
	// After the snapshot's event, nothing would show that the lost entries had followed a matching one.
	if entry != nil && entry.term == term && last < p.last() {
		g.Emit(site, "log.truncate", "from", last+1)
	}
	fields := []interface{}{"last_index", base, "how", "installed"}
	if term > 0 {
		fields = append(fields, "last_term", term)
	}
	g.Emit(site, "snapshot", fields...)
	p.entries, p.base, p.commit, p.covered, p.compaction, p.hadEntries = nil, base, base, base, nil, true
}

func (p *labPeer) snapshotKey(index int) uint64 {
	return mix(hashString(p.server.group), uint64(index))
}

func (p *labPeer) recordCompaction(g *G) {
	if p.compaction != nil && p.has(PartLog) && (p.base <= p.commit || !p.has(PartCommit)) {
		g.Emit(p.compaction, "snapshot", "last_index", p.base, "last_term", p.baseTerm, "how", "taken")
		p.compaction = nil
	}
}

// cover records that the service reaches an index through a snapshot, with no change to commitIndex.
func (p *labPeer) cover(g *G, site *Site, index int) {
	if index > p.delivered && index > p.covered && p.has(partApply) {
		p.covered = index
		g.Emit(site, "apply", "index", index, "restored", true)
	}
}

// Compacting notes the index that Snapshot or CondInstallSnapshot was called with.
func (v Visit) Compacting(index int) Visit {
	if unverified&partApply == 0 {
		labTaskOf(v.g).snapshot = index
		labMu.Lock()
		defer labMu.Unlock()
		v.peer.expectSnapshot(index)
	}
	return v
}
