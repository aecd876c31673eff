// Each TestLeak passes and leaves a goroutine that is blocked forever. Each TestQuiet leaves none that counts.
package patient

import (
	"sync"
	"testing"
	"time"
)

func TestLeakReceive(t *testing.T) {
	results := make(chan int)
	go heartbeat()
	go func() {
		for range results {
		}
	}()
}

func TestLeakCondition(t *testing.T) {
	ready := sync.NewCond(new(sync.Mutex))
	go func() {
		ready.L.Lock()
		ready.Wait()
	}()
}

func TestLeakGroup(t *testing.T) {
	var group sync.WaitGroup
	group.Add(1)
	go func() {
		time.Sleep(5 * time.Millisecond)
		group.Wait()
	}()
}

var sharedJobs = make(chan int)

func TestQuietWorkerOfGlobalQueue(t *testing.T) { go func() { <-sharedJobs }() }

func TestQuietEmptySelect(t *testing.T) { go func() { select {} }() }

func TestQuietLateLog(t *testing.T) {
	go func() {
		time.Sleep(50 * time.Millisecond)
		t.Error("an untraced process has exited by now")
	}()
}

// peerscope.toml lists it.
func serveForever(jobs chan int) { <-jobs }

func TestQuietIntentionalWait(t *testing.T) { go serveForever(make(chan int)) }

func TestHungOnDrainedTimer(t *testing.T) {
	go heartbeat()
	timer := time.NewTimer(0)
	<-timer.C
	<-timer.C
}

func TestHungOnGlobal(t *testing.T) {
	time.AfterFunc(time.Hour, func() {})
	<-sharedJobs
}

func TestWatchdog(t *testing.T) {
	go heartbeat()
	go func() { <-sharedJobs }()
	time.Sleep(400 * time.Millisecond)
	t.Fatal("gave up")
}
