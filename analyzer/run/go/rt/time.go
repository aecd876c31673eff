// Records sleeps and timers. The rewriter replaces a call such as time.Sleep with the method of the same name on Site,
// the type that represents a line of the user's source.

package rt

import (
	"time"
	"unsafe"
)

type timerState struct{ due, period uint64 }

var (
	// timerTable is keyed by the timer's channel, or by the timer itself if it has a callback.
	timerTable objectTable[timerState]
	// callbacksDue has the due times of AfterFunc timers, by id. Id 0 is the latest of all quiet packages.
	callbacksDue table[uint64]

	sleepBegin = newKind("sleep", "for")
	sleepEnd   = newKind("sleep.end")
	timerSet   = newKind("timer.set", "timer", "after")
	timerCall  = timerSet.with("callback", true)
	timerWait  = newKind("timer.set", "timer", "after", "select")
	timerFire  = newKind("timer.fire", "timer", "select")
	timerStop  = newKind("timer.stop", "timer")
)

// positiveNanos returns at least 1, because 0 is recorded as absent.
func positiveNanos(d time.Duration) uint64 {
	if d < 1 {
		return 1
	}
	return uint64(d)
}

// remaining returns the time until the timer fires next, or 0 if that is unknown.
func (t timerState) remaining() uint64 {
	ts := now()
	switch {
	case t.due > ts:
		return t.due - ts
	case t.period > 0:
		return t.period - (ts-t.due)%t.period
	}
	return 0
}

var startTime, startNanos = time.Now(), nanotime()

// hasFakeClock reports whether the goroutine is in a testing/synctest bubble, whose clock starts in the year 2000.
// A timer of a bubble fires as soon as the bubble is idle, so it is never pending in real time.
func hasFakeClock() bool {
	return (time.Since(startTime) - time.Duration(nanotime()-startNanos)).Abs() > time.Hour
}

// pendingCallbacks counts the timers that will start a goroutine, which could end any wait.
func pendingCallbacks() int {
	for _, node := range callbacksDue.nodes() {
		if node.value+uint64(time.Second) < now() {
			callbacksDue.del(node.key)
		}
	}
	return callbacksDue.size
}

var expectsCallbacks bool

// ExpectCallbacks records that uninstrumented code may keep a callback, and run it from a timer of its own.
func ExpectCallbacks() {
	if expectsCallbacks || hasFakeClock() {
		return
	}
	rec.Lock()
	defer rec.Unlock()
	if expectsCallbacks = true; rec.open {
		rec.meta("callbacks", true)
	}
}

func (s *Site) Sleep(d time.Duration) {
	step()
	g := Current()
	rec.Lock()
	g.recordWait(s, sleepBegin, positiveNanos(d))
	g.wakeAt = now() + positiveNanos(d)
	rec.Unlock()
	time.Sleep(d)
	rec.Lock()
	g.record(s, sleepEnd)
	rec.Unlock()
	s.interrupt(beforeSync, afterSleep)
}

func (s *Site) setTimer(address unsafe.Pointer, d, period time.Duration, hasCallback bool) {
	g := Current()
	rec.Lock()
	defer rec.Unlock()
	o, _ := timerTable.find(address)
	o.state = timerState{now() + positiveNanos(d), uint64(period)}
	set := timerSet
	if hasCallback && Enabled() && !hasFakeClock() {
		callbacksDue.put(o.id, o.state.due)
		set = timerCall
	}
	g.record(s, set, o.id, positiveNanos(d))
}

func (s *Site) stopTimer(address unsafe.Pointer) {
	g := Current()
	rec.Lock()
	defer rec.Unlock()
	o, _ := timerTable.find(address)
	o.state = timerState{}
	callbacksDue.del(o.id)
	g.record(s, timerStop, o.id)
}

func (s *Site) After(d time.Duration) <-chan time.Time { return s.NewTimer(d).C }

func (s *Site) NewTimer(d time.Duration) *time.Timer {
	step()
	s.interrupt(beforeSync, beforeClock)
	t := time.NewTimer(d)
	s.setTimer(dataWord(t.C), d, 0, false)
	return t
}

func (s *Site) Tick(d time.Duration) <-chan time.Time {
	if d <= 0 {
		return nil
	}
	return s.NewTicker(d).C
}

func (s *Site) NewTicker(d time.Duration) *time.Ticker {
	step()
	s.interrupt(beforeSync, beforeClock)
	t := time.NewTicker(d)
	Current().daemon.keep(runningTicker{t})
	s.setTimer(dataWord(t.C), d, d, false)
	return t
}

type timerCallback struct {
	site   *Site
	scope  *Scope
	test   *TestRun
	daemon *daemon
	body   func()
	timer  uint64 // Its address, if the plan has a watch rule.
}

func (c *timerCallback) run() {
	if c.daemon != nil && c.daemon.killed {
		return
	}
	joinDaemon(c.daemon)
	rec.Lock()
	g := newTask(c.site, nil)
	g.Scope, g.test, g.daemon = c.scope, c.test, c.daemon
	unstartedTasks++
	rec.Unlock()
	if c.timer == 0 {
		g.Run(c.body)
		return
	}
	g.Run(func() {
		c.site.watch(operation{call: "fire", object: c.timer})
		c.body()
	})
}

func (s *Site) AfterFunc(d time.Duration, body func()) *time.Timer {
	step()
	s.interrupt(beforeSync, beforeClock)
	g := Current()
	callback := &timerCallback{s, g.Scope, g.test, g.daemon, body, 0}
	t := time.AfterFunc(d, callback.run)
	s.setTimer(unsafe.Pointer(t), d, 0, true)
	if plan != nil && plan.watch != nil {
		op := operationOn(unsafe.Pointer(t), "AfterFunc")
		callback.timer = op.object
		s.watch(op)
	}
	return t
}

// AfterFunc replaces time.AfterFunc in a quiet package. Only the census learns of the callback.
func AfterFunc(d time.Duration, body func()) *time.Timer {
	rec.Lock()
	if due := now() + positiveNanos(d); due > callbacksDue.get(0) && !hasFakeClock() {
		callbacksDue.put(0, due)
	}
	rec.Unlock()
	return time.AfterFunc(d, body)
}

// TracedTimer stands in for the receiver of one call on a time.Timer.
type TracedTimer struct {
	site  *Site
	timer *time.Timer
}

func (s *Site) Timer(t *time.Timer) TracedTimer { return TracedTimer{s, t} }

func (t TracedTimer) address() unsafe.Pointer {
	if t.timer.C == nil {
		return unsafe.Pointer(t.timer)
	}
	return dataWord(t.timer.C)
}

func (t TracedTimer) Reset(d time.Duration) bool {
	step()
	t.site.interrupt(beforeSync, beforeClock)
	t.site.watch(operationOn(t.address(), "Reset"))
	t.site.setTimer(t.address(), d, 0, t.timer.C == nil)
	return t.timer.Reset(d)
}

func (t TracedTimer) Stop() bool {
	step()
	t.site.watch(operationOn(t.address(), "Stop"))
	t.site.stopTimer(t.address())
	return t.timer.Stop()
}

// TracedTicker stands in for the receiver of one call on a time.Ticker.
type TracedTicker struct {
	site   *Site
	ticker *time.Ticker
}

func (s *Site) Ticker(t *time.Ticker) TracedTicker { return TracedTicker{s, t} }

func (t TracedTicker) Reset(d time.Duration) {
	t.site.interrupt(beforeSync, beforeClock)
	t.ticker.Reset(d)
	t.site.setTimer(dataWord(t.ticker.C), d, d, false)
}

func (t TracedTicker) Stop() {
	t.ticker.Stop()
	t.site.stopTimer(dataWord(t.ticker.C))
}
