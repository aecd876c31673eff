package service

import (
	"fmt"
	"log"
	"os"
	"runtime"
	"sync"
	"time"

	tester "daemons/tester1"
)

var (
	mu     sync.Mutex
	counts = func() map[string]int { mu.Lock(); defer mu.Unlock(); return map[string]int{"count": first} }()
	first  = 10
	fixed  [3]int
	_      error = nil
)

const size = len(fixed)

func init() { counts["count"] += 100 }

// The environment is shared, so it shows whether a goroutine has run.
func tick() { os.Setenv("TICKED", "yes") }

func Handle(request string) any {
	mu.Lock()
	defer mu.Unlock()
	switch request {
	case "tick":
		time.AfterFunc(5*time.Second, func() { go tick() })
		go func() {
			defer tick()
			for range time.Tick(time.Second) {
				tick()
			}
		}()
		go func() {
			for mu.Lock(); ; tick() {
				time.Sleep(time.Millisecond)
			}
		}()
	case "panic":
		panic("on request")
	case "fatal":
		log.Fatal("on request")
	case "memory":
		runtime.ReadMemStats(new(runtime.MemStats))
	}
	counts[request]++
	return fmt.Sprint(tester.Name, "=", counts[request])
}
