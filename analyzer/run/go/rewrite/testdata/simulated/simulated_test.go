package simulated

import (
	"context"
	secure "crypto/rand"
	"crypto/sha256"
	"encoding/gob"
	"fmt"
	"io"
	"log"
	"math/rand"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func DPrintf(format string, a ...interface{}) {
	if os.Getenv("PRINT") != "" {
		log.Printf("%d "+format, append([]interface{}{time.Now().UnixNano()}, a...)...)
	}
}

var seedOnce sync.Once

// choices digests everything that usually differs between runs, while the collector is busy.
func choices() string {
	runtime.GOMAXPROCS(8)
	seedOnce.Do(func() { rand.Seed(time.Now().UnixNano()) })
	digest := sha256.New()
	var mu sync.Mutex
	var group sync.WaitGroup
	var garbage [][]byte
	for worker := range 6 {
		group.Add(1)
		time.AfterFunc(time.Millisecond, func() {
			defer group.Done()
			for i := range 60 {
				left, right, side := make(chan int, 1), make(chan int, 1), 0
				left <- 0
				right <- 1
				select {
				case side = <-left:
				case side = <-right:
				}
				DPrintf("%v", map[int]int{worker: i, 9: 9})
				gob.NewEncoder(io.Discard).Encode(struct{ A map[int]int }{})
				if i == 30 && worker == 0 {
					runtime.GC()
				}
				mu.Lock()
				garbage = append(garbage[:len(garbage)%16], make([]byte, 256<<10))
				for key := range map[int]bool{1: true, 2: true, 3: true} {
					fmt.Fprint(digest, key)
				}
				io.CopyN(digest, secure.Reader, 4)
				fmt.Fprint(digest, worker, side, rand.Int(), time.Now().UnixNano())
				mu.Unlock()
			}
		})
	}
	group.Wait()
	return fmt.Sprintf("%x", digest.Sum(nil))
}

func TestChoicesAndLeftovers(t *testing.T) {
	fmt.Println("first:", choices())
	go func() {
		var mu sync.Mutex
		for {
			mu.Lock()
			time.Sleep(time.Duration(rand.Intn(1e6)))
			mu.Unlock()
		}
	}()
}

func TestChoices(t *testing.T) { fmt.Println("second:", choices()) }

func TestWorksForAYear(t *testing.T) {
	start := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), 365*24*time.Hour)
	defer cancel()
	<-ctx.Done()
	if days := time.Since(start).Round(time.Second).Hours() / 24; days != 365 {
		t.Fatal(days)
	}
}

func TestWorksBesideBusyLoops(t *testing.T) {
	var ready atomic.Bool
	time.AfterFunc(time.Second, func() { ready.Store(true) })
	go func() {
		for !ready.Load() {
			runtime.Gosched()
		}
	}()
	for !ready.Load() {
	}
	for start := time.Now(); time.Since(start) < time.Second; {
	}
}

func TestWorksWithFewPolls(t *testing.T) {
	var ready atomic.Bool
	time.AfterFunc(time.Second, func() { ready.Store(true) })
	polls := 0
	for !ready.Load() {
		polls++
	}
	if polls > 1_000_000 {
		t.Fatal("a second took", polls, "polls")
	}
}

func TestWorksQuicklyEnough(t *testing.T) {
	start, c := time.Now(), make(chan int)
	go func() {
		for i := 0; i < 20000; i++ {
			c <- i
		}
		close(c)
	}()
	for range c {
	}
	if time.Since(start) > 200*time.Millisecond {
		t.Fatal("a short computation took", time.Since(start), "of virtual time")
	}
}

func TestWorksWithFilesAndThreads(t *testing.T) {
	t.Parallel()
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt)
	defer signal.Stop(signals)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := os.WriteFile(t.TempDir()+"/f", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	r, w, _ := os.Pipe()
	r.SetDeadline(time.Now().Add(time.Minute))
	go func() {
		time.Sleep(time.Second)
		w.Write(make([]byte, 1<<20))
		w.Close()
	}()
	if n, err := io.Copy(io.Discard, r); n != 1<<20 {
		t.Fatal(n, err)
	}
}

func Example_works() {
	time.Sleep(time.Hour)
	fmt.Println("captured")
	// Output: captured
}

func TestSocket(t *testing.T)   { net.Listen("unixpacket", "@simulated") }
func TestChild(t *testing.T)    { exec.Command(os.Args[0], "-test.list=none").Run() }
func TestDeadlock(t *testing.T) { <-make(chan int) }

func TestParallelSocket(t *testing.T) {
	t.Parallel()
	go net.Listen("unixpacket", "@simulated")
	time.Sleep(time.Second)
}

func TestParallelBystander(t *testing.T) {
	t.Parallel()
	time.Sleep(time.Second)
}
