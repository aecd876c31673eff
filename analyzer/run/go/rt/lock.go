// Records the waits, acquisitions and releases of sync.Mutex and sync.RWMutex.

package rt

import (
	"sync"
	"unsafe"
)

type lockState struct {
	seq     uint64
	handoff bool // It was acquired at a Handoff site.
	holders []*G
	inline  [1]*G // The initial storage of holders.
}

type lockHold struct {
	site     *Site
	lock     *object[lockState]
	address  uint64 // No pointer, so that the collector sees who else can reach the lock.
	mode     *lockMode
	seq      uint64
	acquired pin
}

type lockMode struct{ declare, wait, handoffWait, acquire, tried, release *kind }

func newLockMode(mode string, properties ...interface{}) *lockMode {
	return &lockMode{
		newKind("lock.new", "lock").withName().with(properties...),
		newKind("lock.wait", "lock").with("mode", mode),
		newKind("lock.wait", "lock").with("mode", mode, "handoff", true),
		newKind("lock.acquire", "lock", "seq").with("mode", mode),
		newKind("lock.acquire", "lock", "seq").with("mode", mode, "for", 0),
		newKind("lock.release", "lock", "seq").with("mode", mode),
	}
}

var (
	lockTable objectTable[lockState]

	// `data` marks that accesses to the guarded variables are not recorded.
	mutexMode = newLockMode("exclusive", "data", true)
	writeMode = newLockMode("exclusive", "data", true, "rw", true, "policy", "writer-first")
	readMode  = newLockMode("shared", "data", true, "rw", true, "policy", "writer-first")
)

// TracedLock stands in for the receiver of one call on a mutex.
type TracedLock struct {
	site    *Site
	address unsafe.Pointer
	mode    *lockMode
}

// Handoff marks a site whose mutex may be unlocked by a goroutine that has not locked it.
func (s *Site) Handoff() *Site {
	s.handoff = true
	return s
}

func (s *Site) Mutex(m *sync.Mutex) TracedLock { return TracedLock{s, unsafe.Pointer(m), mutexMode} }
func (s *Site) RWMutex(m *sync.RWMutex) TracedLock {
	return TracedLock{s, unsafe.Pointer(m), writeMode}
}

func (l TracedLock) shared() TracedLock { return TracedLock{l.site, l.address, readMode} }
func (l TracedLock) RLock()             { l.shared().Lock() }
func (l TracedLock) RUnlock()           { l.shared().Unlock() }
func (l TracedLock) TryRLock() bool     { return l.shared().TryLock() }

func (l TracedLock) plain() sync.Locker {
	switch l.mode {
	case mutexMode:
		return (*sync.Mutex)(l.address)
	case writeMode:
		return (*sync.RWMutex)(l.address)
	}
	return (*sync.RWMutex)(l.address).RLocker()
}

func (l TracedLock) try() bool {
	switch l.mode {
	case mutexMode:
		return (*sync.Mutex)(l.address).TryLock()
	case writeMode:
		return (*sync.RWMutex)(l.address).TryLock()
	}
	return (*sync.RWMutex)(l.address).TryRLock()
}

func (l TracedLock) object(g *G) *object[lockState] {
	return lockTable.declare(g, l.site, l.mode.declare, l.address)
}

func (l TracedLock) recordWait(g *G, o *object[lockState]) {
	wait := l.mode.wait
	if l.site.handoff || o.state.handoff {
		wait = l.mode.handoffWait
	}
	g.recordWait(l.site, wait, o.id)
}

func (l TracedLock) operation(exclusive, shared string) operation {
	if l.mode == readMode {
		return operationOn(l.address, shared)
	}
	return operationOn(l.address, exclusive)
}

func (l TracedLock) Lock() {
	if hasLockWrapper {
		l.site = decidedAt(l.site, RelayLock)
	}
	op := l.operation("Lock", "RLock")
	l.site.approach(beforeLock, op)
	point := l.site.reachWatched(op)
	l.site.overtake(op)
	g := Current()
	if !l.try() {
		rec.Lock()
		l.recordWait(g, l.object(g))
		rec.Unlock()
		l.plain().Lock()
	}
	l.site.recordWatched(point, op)
	l.acquired(g, l.mode.acquire)
}

func (l TracedLock) TryLock() bool {
	l.site.pause(beforeLock, l.operation("TryLock", "TryRLock"))
	ok := l.try()
	if ok {
		l.acquired(Current(), l.mode.tried)
	}
	return ok
}

func (l TracedLock) acquired(g *G, k *kind) {
	rec.Lock()
	o := l.object(g)
	// Any holder that is left has released the lock in uninstrumented code, or overwritten it.
	for l.mode != readMode && len(o.state.holders) > 0 {
		g.releaseHold(&unknownSite, o.state.holders[0], o)
	}
	if o.state.holders == nil {
		o.state.holders = o.state.inline[:0]
	}
	o.state.seq++
	o.state.handoff = o.state.handoff || l.site.handoff
	o.state.holders = push(o.state.holders, g)
	g.holds = push(g.holds, lockHold{l.site, o, addressKey(l.address), l.mode, o.state.seq, g.record(l.site, k, o.id, o.state.seq)})
	rec.Unlock()
}

func (l TracedLock) beforeRelease(g *G) {
	if beforeRelease != nil && l.mode != readMode {
		beforeRelease(g, l.site, l.address)
	}
}

func (l TracedLock) Unlock() {
	g := Current()
	l.beforeRelease(g)
	rec.Lock()
	held := l.release(g)
	rec.Unlock()
	if !held && l.mode != readMode && l.try() {
		// The error that follows is fatal, and runs no deferred calls.
		l.plain().Unlock()
		g.crash(l.site, "sync: unlock of unlocked mutex")
	}
	l.plain().Unlock()
	l.site.pause(afterUnlock, l.operation("Unlock", "RUnlock"))
}

// release ends g's hold or else another goroutine's, and reports whether there was one.
func (l TracedLock) release(g *G) bool {
	for i := range g.holds {
		if g.holds[i].address == addressKey(l.address) {
			g.releaseHold(l.site, g, g.holds[i].lock)
			return true
		}
	}
	o := l.object(g)
	if len(o.state.holders) == 0 {
		return false
	}
	g.releaseHold(l.site, o.state.holders[0], o)
	return true
}

func (g *G) releaseHold(site *Site, holder *G, o *object[lockState]) {
	o.state.holders = without(o.state.holders, holder)
	for i := len(holder.holds) - 1; i >= 0; i-- {
		if hold := &holder.holds[i]; hold.lock == o {
			g.record(site, hold.mode.release, o.id, hold.seq)
			holder.holds = removeAt(holder.holds, i)
			holder.markChanged()
			return
		}
	}
}

// Held returns the number of locks that g holds.
func (g *G) Held() int { return len(g.holds) }
