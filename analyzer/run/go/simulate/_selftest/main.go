// The program that checks the simulator on an untested version of Go. It fails if the virtual clock is wrong. It also
// prints a digest of everything that the seed must determine, which SelfTest compares between runs.

package main

import (
	secure "crypto/rand"
	"fmt"
	"hash/fnv"
	"hash/maphash"
	"io"
	"math/rand"
	rand2 "math/rand/v2"
	"os"
	"runtime"
	"sync"
	"time"
)

func main() {
	checkClock()
	fmt.Println(choices())
}

func checkClock() {
	const year = 365 * 24 * time.Hour
	for name, wait := range map[string]func(){
		"a sleep": func() { time.Sleep(year) },
		"a timer": func() { <-time.After(year) },
		"a callback": func() {
			done := make(chan bool)
			time.AfterFunc(year, func() { close(done) })
			<-done
		},
	} {
		start := time.Now()
		wait()
		for _, took := range []time.Duration{time.Since(start), time.Now().Round(0).Sub(start)} {
			if took < year || took > year+time.Second {
				fmt.Println(name, "of", year, "took", took)
				os.Exit(1)
			}
		}
	}
}

func choices() uint64 {
	var (
		digest  = fnv.New64()
		mu      sync.Mutex
		group   sync.WaitGroup
		garbage [][]byte
	)
	work := func(worker int) {
		defer group.Done()
		for i := 0; i < 40; i++ {
			left, right, side := make(chan int, 1), make(chan int, 1), 0
			go func() { left <- 0 }()
			go func() { right <- 1 }()
			time.Sleep(time.Duration(i%3) * time.Millisecond)
			select {
			case side = <-left:
			case side = <-right:
			}
			if i%20 == worker {
				runtime.GC()
			}
			mu.Lock()
			runtime.PeerscopeStep()
			garbage = append(garbage[:len(garbage)%16], make([]byte, 128<<10))
			for key := range map[int]bool{1: true, 2: true, 3: true} {
				fmt.Fprint(digest, key)
			}
			io.CopyN(digest, secure.Reader, 4)
			fmt.Fprint(digest, worker, side, rand.Int(), rand2.Int(), maphash.String(maphash.MakeSeed(), "a"), time.Now().UnixNano())
			mu.Unlock()
		}
	}
	group.Add(6)
	for worker := 0; worker < 6; worker++ {
		go work(worker)
	}
	group.Wait()
	return digest.Sum64()
}
