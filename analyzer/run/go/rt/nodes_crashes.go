//go:build simulation && linux

// Crashes a node in the middle of its use of files, and records what a loss of power undoes.

package rt

import (
	"runtime"
	"time"
)

// fuse crashes a node before one of its next calls that change or sync a file.
type fuse struct {
	calls int
	// It only counts the calls after the next one that is no write and no sync. Those are rare, as for a snapshot.
	awaitsNewFile bool
	previous      *diskChange
}

// burnFuse precedes a call of the node's own task, and may not return.
func (h *host) burnFuse(c *diskChange) {
	f := &h.fuse
	previous := f.previous
	f.previous = c
	if f.awaitsNewFile {
		f.awaitsNewFile = c.kind == writesFile || c.kind == syncsFile
		return
	}
	f.calls--
	if f.calls != 0 {
		return
	}
	runtime.PeerscopeSetNode(nil)
	raceEnable() // Package fmt shares its buffers.
	when := "before the " + h.disk.describe(c)
	if previous != nil && previous.kind != syncsFile && (c.kind == syncsFile || c.at-previous.at < uint64(time.Millisecond)) {
		when = "after the " + h.disk.describe(previous) + ", and " + when
		h.recordChange(previous, "interrupted")
	}
	h.recordPhase("node %d %s %s", h.id, h.crashVerb(), when)
	h.crash()
	select {} // The recorder may not know that a goroutine of a library belongs to the node.
}

func (h *host) recordChange(c *diskChange, fate string) {
	emitIn(Current(), h.process.scope, c.site, "fault", "what", "disk", "detail", "the "+h.disk.describe(c)+" is "+fate,
		"change", string(c.kind), "file", h.disk.shortName(c.path), "fate", fate, "origin", c.origin())
}

// losePower records the first lost change of each line.
func (h *host) losePower() {
	defer runtime.PeerscopeBypassDisks(runtime.PeerscopeBypassDisks(true))
	h.noteUnseenSyncs()
	lost, gaps := h.disk.losePower(now(), h.tears)
	for _, gap := range gaps {
		h.recordDiskGap(gap)
	}
	var seen table[bool]
	for _, c := range lost {
		if seen.get(c.origin()) {
			continue
		}
		seen.put(c.origin(), true)
		if c.kept > 0 {
			h.recordChange(c, "torn")
		} else {
			h.recordChange(c, "lost")
		}
	}
}
