package provoked

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func together(tasks ...func()) {
	var group sync.WaitGroup
	group.Add(len(tasks))
	for _, task := range tasks {
		go func() {
			task()
			group.Done()
		}()
	}
	group.Wait()
}

func TestOrderClose(t *testing.T) {
	events := make(chan int, 1)
	go closeAfterWork(events)
	publish(events)
}

func TestOrderAtomic(t *testing.T) {
	var n atomic.Int32
	together(func() { increment(&n) }, func() { increment(&n) })
	if n.Load() != 2 {
		t.Fatal("timed out") // The words must not matter.
	}
}

func TestDelaySeats(t *testing.T) {
	s := &seats{free: 1}
	together(func() { s.buyAfter(0) }, func() { s.buyAfter(30 * time.Millisecond) })
	if s.free < 0 {
		t.Fatal("timed out")
	}
}

func expect(t *testing.T, isInTime func() bool) {
	ok := false
	together(func() { ok = isInTime() })
	if !ok {
		t.Fatal("wrong value")
	}
}

func TestHealthyTimer(t *testing.T)    { expect(t, beforeTimer) }
func TestHealthyContext(t *testing.T)  { expect(t, beforeContext) }
func TestHealthyDeadline(t *testing.T) { expect(t, beforeDeadline) }

func TestHealthySleep(t *testing.T) {
	ack := acknowledge()
	time.Sleep(20 * time.Millisecond)
	if len(ack) == 0 {
		t.Fatal("wrong value")
	}
}

// A spinning goroutine must neither starve a preempted one nor stop the clock.
func TestSpinning(t *testing.T) {
	var done atomic.Bool
	together(func() {
		for !done.Load() {
		}
	}, func() {
		<-acknowledge()
		time.Sleep(time.Millisecond)
		done.Store(true)
	})
}
