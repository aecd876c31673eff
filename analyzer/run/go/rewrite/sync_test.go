package main

import "testing"

func TestCondIsRecordedOverAnyLocker(t *testing.T) {
	f := newFixture(t, writeSources(t, t.TempDir(), map[string]string{
		"go.mod": "module m\ngo 1.21\n",
		"m.go": `package main
import "sync"
type own struct{ mu sync.Mutex }
func (l *own) Lock()   { l.mu.Lock() }
func (l *own) Unlock() { l.mu.Unlock() }
type token chan bool
func (l token) Lock()   { l <- true }
func (l token) Unlock() { <-l }
type pointer struct{ *sync.Mutex }
type boxed struct{ id int; sync.Locker }
type nested struct{ id int; pointer }
type half struct{ sync.Mutex }
func (l *half) Lock() { calls++; l.Mutex.Lock() }
type byValue struct{ id int; *sync.Mutex }
func (l byValue) Unlock() { calls++; l.Mutex.Unlock() }
type generic[T any] struct{ sync.Mutex; value T }
func (l *generic[T]) Unlock() { calls++; l.Mutex.Unlock() }
type shallow struct{ nested; sync.RWMutex }
var calls int
func wait(l, exclusive sync.Locker) {
	cond, done := sync.NewCond(l), make(chan bool)
	l.Lock()
	go func() { exclusive.Lock(); exclusive.Unlock(); cond.Signal(); close(done) }()
	cond.Wait()
	l.Unlock()
	<-done
}
func main() {
	var rw sync.RWMutex
	wait(rw.RLocker(), &rw)
	wait(boxed{1, rw.RLocker()}, &rw)
	for _, l := range []sync.Locker{
		&rw, &own{}, make(token, 1), pointer{new(sync.Mutex)}, &boxed{1, &own{}}, &nested{1, pointer{new(sync.Mutex)}},
		&shallow{}, struct{ *own }{&own{}},
	} {
		wait(l, l)
	}
	for _, l := range []sync.Locker{&half{}, byValue{1, new(sync.Mutex)}, &byValue{1, new(sync.Mutex)}, &generic[int]{}} {
		calls = 0
		wait(l, l)
		println(calls)
	}
	cond := sync.NewCond(&own{})
	cond.Signal()
	copied := *cond
	defer func() { println(recover().(string)) }()
	copied.Wait()
}`,
	}))
	events := f.sameOutput()
	const lockers = 14
	expectEvents(t, events, 0, traceEvent{"topic": "coverage"})
	expectEvents(t, events, lockers, traceEvent{"kind": "cond.wait", "src": f.lineOf("m.go", "cond.Wait")})
	expectEvents(t, events, lockers, traceEvent{"kind": "cond.wake", "seq": "1"})
	expectEvents(t, events, 3*(lockers-1), traceEvent{"kind": "lock.acquire"})
	expectEvents(t, events, 3*(lockers-1), traceEvent{"kind": "lock.release"})
	expectEvents(t, events, 0, traceEvent{"kind": "lock.release", "src": ""})
}

func TestDroppedSignalIsRecordedOnce(t *testing.T) {
	events := newFixture(t, writeSources(t, t.TempDir(), map[string]string{
		"go.mod": "module m\ngo 1.21\n",
		"m.go": `package main
func main() {
	for _, wake := range []chan int{make(chan int), make(chan int, 1), nil} {
		for i := 0; i < 3; i++ {
			select { case wake <- i: default: }
		}
	}
}`,
	})).sameOutput()
	expectEvents(t, events, 1, traceEvent{"kind": "chan.sent", "outcome": "full", "src": "m.go:5"})
}
