// Records the operations of sync.Cond, sync.WaitGroup and sync.Once.

package rt

import (
	"reflect"
	"sync"
	"sync/atomic"
	"unsafe"
)

type conditionState struct {
	seq     uint64
	waiters []*G
}

// conditionWait is a call of Cond.Wait whose wake-up has not been recorded yet.
type conditionWait struct {
	cond            *object[conditionState]
	lock            TracedLock         // Without its address.
	object          *object[lockState] // Nil if the Locker is not a plain mutex.
	seq, notifiedAt uint64
}

var (
	conditionTable objectTable[conditionState]
	groupTable     objectTable[int]

	condNew   = newKind("cond.new", "cond").withName()
	condWait  = newKind("cond.wait", "cond", "lock")
	condWake  = newKind("cond.wake", "cond", "lock", "seq")
	groupNew  = newKind("group.new", "group").withName().with("n", 0)
	groupWait = newKind("group.wait", "group", "now")
	onceBegin = newKind("once.begin", "once")
	onceEnd   = newKind("once.end", "once")
	oncePass  = newKind("once.pass", "once")
)

// TracedCond stands in for the receiver of one call on a sync.Cond.
type TracedCond struct {
	site *Site
	cond *sync.Cond
}

func (s *Site) Cond(c *sync.Cond) TracedCond { return TracedCond{s, c} }

func (c TracedCond) Wait() {
	c.site.pause(beforeSync, operationOn(unsafe.Pointer(c.cond), "Wait"))
	g := Current()
	lock, traced := c.site.Locker(c.cond.L).(TracedLock)
	if !traced {
		c.waitInSteps(g)
		return
	}
	lock.beforeRelease(g)
	rec.Lock()
	o := conditionTable.declare(g, c.site, condNew, unsafe.Pointer(c.cond))
	o.state.waiters = push(o.state.waiters, g)
	g.condition = conditionWait{cond: o, lock: TracedLock{lock.site, nil, lock.mode}, object: lock.object(g)}
	wait := g.record(c.site, condWait, o.id, g.condition.object.id)
	lock.release(g)
	g.waits = push(g.waits, wait)
	rec.Unlock()

	c.cond.Wait()

	rec.Lock()
	g.recordWakeup()
	rec.Unlock()
	lock.acquired(g, lock.mode.acquire)
}

//go:linkname notifyListAdd sync.runtime_notifyListAdd
func notifyListAdd(list unsafe.Pointer) uint32

//go:linkname notifyListWait sync.runtime_notifyListWait
func notifyListWait(list unsafe.Pointer, ticket uint32)

var (
	condNotifyField, hasCondNotifyField   = reflect.TypeOf((*sync.Cond)(nil)).Elem().FieldByName("notify")
	condCheckerField, hasCondCheckerField = reflect.TypeOf((*sync.Cond)(nil)).Elem().FieldByName("checker")
)

// isCopy repeats the check of package sync, which remembers where a Cond was first used.
func (c TracedCond) isCopy() bool {
	checker := (*uintptr)(unsafe.Add(unsafe.Pointer(c.cond), condCheckerField.Offset))
	raceDisable()
	atomic.CompareAndSwapUintptr(checker, 0, uintptr(unsafe.Pointer(checker)))
	first := atomic.LoadUintptr(checker)
	raceEnable()
	return first != uintptr(unsafe.Pointer(checker))
}

// waitInSteps performs the steps of Cond.Wait itself. The methods of a custom Locker record their own events, and
// the wait must be recorded between them.
func (c TracedCond) waitInSteps(g *G) {
	if !hasCondNotifyField || !hasCondCheckerField || c.cond.L == nil || c.isCopy() {
		c.cond.Wait()
		return
	}
	list := unsafe.Add(unsafe.Pointer(c.cond), condNotifyField.Offset)
	rec.Lock()
	o := conditionTable.declare(g, c.site, condNew, unsafe.Pointer(c.cond))
	o.state.waiters = push(o.state.waiters, g)
	wait := conditionWait{cond: o, lock: TracedLock{site: c.site}}
	g.condition = wait
	ticket := notifyListAdd(list)
	rec.Unlock()

	c.site.Locker(c.cond.L).Unlock()

	rec.Lock()
	if g.condition.cond != o {
		g.condition = wait // Unlock has waited on a Cond of its own.
	}
	if g.recordWait(c.site, condWait, o.id, 0); g.condition.seq != 0 {
		g.recordWakeup() // The notification came during Unlock, and must not look lost.
	}
	rec.Unlock()

	notifyListWait(list, ticket)

	rec.Lock()
	g.recordWakeup()
	rec.Unlock()
	c.site.Locker(c.cond.L).Lock()
}

func (g *G) recordWakeup() {
	if w := g.condition; w.cond != nil {
		w.cond.state.waiters = without(w.cond.state.waiters, g)
		var lock uint64
		if w.object != nil {
			lock = w.object.id
		}
		g.record(w.lock.site, condWake, w.cond.id, lock, w.seq)
		g.condition = conditionWait{}
	}
}

// noteBlockedWakeup records that a notified goroutine is blocked on the mutex inside Cond.Wait.
func (g *G) noteBlockedWakeup() {
	w := g.condition
	if w.seq != 0 && w.object != nil && now()-w.notifiedAt > uint64(censusInterval) && len(w.object.state.holders) > 0 {
		g.recordWakeup()
		w.lock.recordWait(g, w.object)
	}
}

func (c TracedCond) Signal() {
	c.notify("Signal", false)
	c.cond.Signal()
}

func (c TracedCond) Broadcast() {
	c.notify("Broadcast", true)
	c.cond.Broadcast()
}

func (c TracedCond) notify(call string, all bool) {
	c.site.pause(beforeSync, operationOn(unsafe.Pointer(c.cond), call))
	g := Current()
	rec.Lock()
	defer rec.Unlock()
	o := conditionTable.declare(g, c.site, condNew, unsafe.Pointer(c.cond))
	o.state.seq++
	woken := o.state.waiters
	g.emit(c.site, "cond.notify", "cond", o.id, "all", all, "waiters", len(woken), "seq", o.state.seq)
	if !all && len(woken) > 1 {
		woken = woken[:1]
	}
	for _, waiter := range woken {
		waiter.condition.seq, waiter.condition.notifiedAt = o.state.seq, rec.last.ts
		waiter.markChanged()
	}
	o.state.waiters = o.state.waiters[len(woken):]
}

// TracedGroup stands in for the receiver of one call on a sync.WaitGroup.
type TracedGroup struct {
	site  *Site
	group *sync.WaitGroup
}

func (s *Site) WaitGroup(w *sync.WaitGroup) TracedGroup { return TracedGroup{s, w} }

func (w TracedGroup) Add(n int) {
	call := "Add"
	if n < 0 {
		call = "Done"
	}
	w.site.pause(beforeSync, operationOn(unsafe.Pointer(w.group), call))
	g := Current()
	rec.Lock()
	o := groupTable.declare(g, w.site, groupNew, unsafe.Pointer(w.group))
	switch o.state += n; {
	case o.state < 0:
		o.state = 0 // Either uninstrumented code has added to the group, or Add panics below.
	case n > 0:
		g.emit(w.site, "group.add", "group", o.id, "n", n, "now", o.state)
	case n < 0:
		g.emit(w.site, "group.done", "group", o.id, "n", -n, "now", o.state)
	}
	rec.Unlock()
	w.group.Add(n)
}

func (w TracedGroup) Done() { w.Add(-1) }

func (w TracedGroup) Go(body func()) {
	w.Add(1)
	go Go(w.site).Run(func() {
		defer w.doneUnlessPanicking()
		body()
	})
}

func (w TracedGroup) doneUnlessPanicking() {
	if value := recover(); value != nil {
		panic(value)
	}
	w.Done()
}

func (w TracedGroup) Wait() {
	w.site.pause(beforeSync, operationOn(unsafe.Pointer(w.group), "Wait"))
	g := Current()
	rec.Lock()
	o := groupTable.declare(g, w.site, groupNew, unsafe.Pointer(w.group))
	if o.state > 0 {
		g.recordWait(w.site, groupWait, o.id, uint64(o.state))
	}
	rec.Unlock()
	w.group.Wait()
	g.Emit(w.site, "group.pass", "group", o.id, "now", 0)
}

// TracedOnce stands in for the receiver of one call on a sync.Once.
type TracedOnce struct {
	site *Site
	once *sync.Once
}

func (s *Site) Once(o *sync.Once) TracedOnce { return TracedOnce{s, o} }

// Do records the Once as a lock with the same id, which is held while the body runs.
func (o TracedOnce) Do(body func()) {
	o.site.pause(beforeSync, operationOn(unsafe.Pointer(o.once), "Do"))
	g, lock, ran := Current(), TracedLock{o.site, unsafe.Pointer(o.once), mutexMode}, false
	rec.Lock()
	once := lock.object(g)
	if once.state.seq == 0 || len(once.state.holders) > 0 {
		g.recordWait(o.site, lock.mode.wait, once.id)
	}
	rec.Unlock()
	o.once.Do(func() {
		ran = true
		lock.acquired(g, lock.mode.acquire)
		recordOnce(lock, onceBegin)
		defer recordOnce(lock, onceEnd)
		body()
	})
	if !ran {
		recordOnce(lock, oncePass)
	}
}

func recordOnce(lock TracedLock, k *kind) {
	g := Current()
	rec.Lock()
	defer rec.Unlock()
	if g.record(lock.site, k, lock.object(g).id); k == onceEnd {
		lock.release(g)
	}
}
