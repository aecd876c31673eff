package suite

import (
	"os"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

func DPrintf(format string, a ...interface{}) {}

// busy synchronizes on objects of its own. It has no timer, which would hide a race even without tracing.
func busy() {
	var mu sync.Mutex
	var group sync.WaitGroup
	c := make(chan int, 1)
	new(sync.Once).Do(func() {})
	mu.Lock()
	sync.NewCond(&mu).Broadcast()
	mu.Unlock()
	group.Add(1)
	go func() { defer group.Done(); c <- 1 }()
	select {
	case <-c:
	case <-make(chan int):
	}
	group.Wait()
	DPrintf("%d %v", 1000, struct{ name string }{"x"})
}

var shared int

func TestRace(t *testing.T) {
	done := make(chan bool)
	go func() { shared++; busy(); done <- true }()
	time.Sleep(20 * time.Millisecond)
	busy()
	shared++
	<-done
}

func TestCorrect(t *testing.T) {
	for capacity := 0; capacity < 3; capacity++ {
		var senders, receivers sync.WaitGroup
		a, b := make(chan int, capacity), make(chan int, capacity)
		for i := 0; i < 4; i++ {
			senders.Add(1)
			receivers.Add(1)
			go func() {
				defer senders.Done()
				for i := 0; i < 300; i++ {
					busy()
					a <- i
					select {
					case a <- i:
					case b <- i:
					}
				}
			}()
			go func() {
				defer receivers.Done()
				for i := 0; i < 600; i++ {
					select {
					case <-a:
					case <-b:
					}
				}
			}()
		}
		senders.Wait()
		receivers.Wait()
	}
}

func TestFails(t *testing.T) {
	t.Run("good", func(*testing.T) {})
	t.Run("bad", func(t *testing.T) { t.Parallel(); t.Fatalf("got %d", 2) })
}

func TestSkips(t *testing.T) {
	new(sync.Mutex).Lock()
	t.Skip()
}

func TestPanics(_ *testing.T) {
	go func() { panic("boom") }()
	select {}
}

func TestKilled(t *testing.T) {
	defer func() {
		syscall.Kill(os.Getpid(), syscall.SIGKILL)
		select {}
	}()
	t.Fatal("last line")
}

func TestQuitWhileBlocked(t *testing.T) {
	var once sync.Once
	var never chan int
	go func() int { select {} }()
	go func() {
		select {
		case <-never:
		}
	}()
	go once.Do(func() {
		once.Do(nil)
	})
	stacks := make([]byte, 1<<20)
	for _, state := range []string{"[sync.Mutex.Lock]", "[select (no cases)]", "[select]"} {
		for !strings.Contains(string(stacks[:runtime.Stack(stacks, true)]), state) {
			time.Sleep(time.Millisecond)
		}
	}
	t.Log("quitting")
	syscall.Kill(os.Getpid(), syscall.SIGQUIT)
	time.Sleep(time.Minute)
}

type logger struct{}

func (logger) Debugf(format string, a ...interface{}) {}

var debugf = logger{}.Debugf

func Debug(topic, format string, a ...interface{}) {
	_ = topic + "S%d " + format
}

func TestDebugLines(t *testing.T) {
	Debug("vote", "has term %d", 1, 5)
	Debug("vote", "has %d votes", 2)
	for i := 0; i < 2; i++ {
		DPrintf("line a")
		DPrintf("line b")
		debugf("line c")
		debugf("line d")
	}
}

var collected *sync.Mutex

func TestReusedAddresses(t *testing.T) {
	for i := 0; i < 20; i++ {
		collected = &new([64]sync.Mutex)[0]
		collected.Lock()
		collected.Unlock()
		runtime.GC()
	}
}

func TestSendBesideClose(t *testing.T) {
	results := make(chan int, 1)
	go func() {
		results <- 77
	}()
	time.Sleep(20 * time.Millisecond)
	close(results)
}
