// Each TestSlow is correct, but looks hung for longer than a stall time of 1 s. Each TestHung never ends.
// Run them one at a time: a callback of one test would excuse the waits of the next.
package patient

import (
	"context"
	"os"
	"os/exec"
	"os/signal"
	"sync"
	"syscall"
	"testing"
	"time"

	"library"
)

const long = 2500 * time.Millisecond

func heartbeat() {
	for range time.Tick(20 * time.Millisecond) {
	}
}

func TestSlowContextCallback(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), long)
	defer cancel()
	var group sync.WaitGroup
	group.Add(1)
	context.AfterFunc(ctx, group.Done)
	group.Wait()
}

func TestSlowLibraryTimer(t *testing.T) {
	done := make(chan bool)
	library.After(long, func() { close(done) })
	<-done
}

type closer chan bool

func (c closer) Run() { close(c) }

func TestSlowLibraryJob(t *testing.T) {
	done := make(closer)
	library.Schedule(long, done)
	<-done
}

func TestSlowLibraryField(t *testing.T) {
	done := make(chan bool)
	cache := library.Cache{OnExpire: func() { close(done) }}
	cache.Expire(long)
	<-done
}

func TestSlowLibraryUnlock(t *testing.T) {
	var gate sync.Mutex
	gate.Lock()
	library.UnlockAfter(long, &gate)
	gate.Lock()
}

func TestSlowTimerBehindInterface(t *testing.T) {
	done := make(chan bool)
	timer := time.AfterFunc(time.Hour, func() { close(done) })
	timer.Stop()
	interface{ Reset(time.Duration) bool }(timer).Reset(long)
	<-done
}

func TestSlowSignal(t *testing.T) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGUSR1)
	if err := exec.Command("sh", "-c", "sleep 2.5; kill -USR1 $PPID").Start(); err != nil {
		t.Fatal(err)
	}
	<-signals
}

func TestSlowCommand(t *testing.T) {
	done := make(chan error)
	go func() { done <- exec.Command("sleep", "2.5").Run() }()
	<-done
}

type lease struct{ mu sync.Mutex }

func (l *lease) acquire() (release func()) {
	l.mu.Lock()
	return l.mu.Unlock
}

func TestSlowReturnedRelease(t *testing.T) {
	var l lease
	time.AfterFunc(long, l.acquire())
	l.acquire()()
}

type flusher struct {
	sync.RWMutex
	jobs chan bool
}

func (f *flusher) finish() { defer f.Unlock(); time.Sleep(long) }

func (f *flusher) work() {
	for range f.jobs {
		f.finish()
	}
}

func TestSlowWorkerUnlocks(t *testing.T) {
	f := &flusher{jobs: make(chan bool, 1)}
	go f.work()
	f.Lock()
	f.jobs <- true
	f.RLock()
}

func unlockLater(l sync.Locker) { time.Sleep(long); l.Unlock() }

func TestSlowHolderHasEnded(t *testing.T) {
	gate, locked := new(sync.Mutex), make(chan bool)
	go func() { gate.Lock(); close(locked) }()
	<-locked
	go unlockLater(gate)
	gate.Lock()
}

func TestSlowSemaphore(t *testing.T) {
	permits := make(chan bool, 1)
	permits <- true
	<-permits
	permits <- true
	go func() { time.Sleep(long); <-permits }()
	permits <- true
}

// The only known sender waits for the receiver's lock, and the next sender looks like a heartbeat.
func pollFor(values chan int, mu *sync.Mutex) {
	go func() {
		for i := 0; i < 50; i++ {
			time.Sleep(long / 50)
		}
		values <- 2
	}()
	go func() { values <- 1; mu.Lock(); mu.Unlock() }()
}

func TestSlowProducer(t *testing.T) {
	mu, values := new(sync.Mutex), make(chan int)
	mu.Lock()
	defer mu.Unlock()
	pollFor(values, mu)
	<-values
	<-values
}

func TestSlowParallelSubtests(t *testing.T) {
	cond, ready := sync.NewCond(new(sync.Mutex)), false
	t.Run("notifies", func(t *testing.T) {
		t.Parallel()
		time.Sleep(long)
		cond.L.Lock()
		defer cond.L.Unlock()
		ready = true
		cond.Broadcast()
	})
	t.Run("waits", func(t *testing.T) {
		t.Parallel()
		cond.L.Lock()
		defer cond.L.Unlock()
		for !ready {
			cond.Wait()
		}
	})
}

func TestSlowLeftovers(t *testing.T) {
	var gate sync.Mutex
	go func() { gate.Lock(); gate.Lock() }()
	go func() { time.Sleep(time.Hour); gate.Unlock() }()
	time.Sleep(long)
}

func TestSlowReceiverIsCallback(t *testing.T) {
	values := make(chan int)
	go func() { values <- 1 }()
	time.AfterFunc(time.Hour, func() { <-values })
	time.Sleep(50 * time.Millisecond)
}

type node struct{ mu sync.Mutex }

func (n *node) lock()   { n.mu.Lock() }
func (n *node) unlock() { n.mu.Unlock() }

// pause and step unlock only what their goroutine has locked.
func (n *node) pause() { n.unlock(); time.Sleep(time.Millisecond); n.lock() }

func (n *node) step(early bool) {
	n.lock()
	if early {
		n.unlock()
		return
	}
	defer func() { n.unlock() }()
	n.pause()
}

func TestHungRelock(t *testing.T) {
	var n node
	go heartbeat()
	go n.step(false)
	library.After(time.Hour, func() {})
	t.Run("subtest", func(t *testing.T) {
		n.lock()
		n.step(true)
	})
}

func TestHungAlone(t *testing.T) { <-make(chan int, library.Double(0)) }

func TestHungDespiteCallback(t *testing.T) {
	library.After(0, func() {})
	<-sharedJobs
}

func TestHungAtGate(t *testing.T) {
	var l lease
	go heartbeat()
	l.acquire()
	l.acquire()
}

func TestHungOverChannel(t *testing.T) {
	var n node
	values := make(chan int)
	go heartbeat()
	n.lock()
	go func() { values <- 1; n.step(true); values <- 2 }()
	<-values
	<-values
}

func TestBackgroundDeadlock(t *testing.T) {
	var n node
	go func() { n.lock(); n.step(true) }()
	time.Sleep(long)
}

func TestBackgroundIsSurvived(t *testing.T) {}
