package suite

import (
	"os"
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
