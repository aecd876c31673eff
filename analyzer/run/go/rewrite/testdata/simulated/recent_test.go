//go:build go1.25

//go:debug asynctimerchan=0
package simulated

import (
	"iter"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

func TestWorksWithCoroutines(t *testing.T) {
	next, stop := iter.Pull(func(yield func([]byte) bool) {
		for yield(make([]byte, 1<<20)) {
			time.Sleep(time.Second)
			runtime.GC()
		}
	})
	defer stop()
	for range 20 {
		next()
	}
}

func TestWorksInABubble(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, done := time.Now(), make(chan bool)
		go func() { time.Sleep(time.Hour); close(done) }()
		if <-done; time.Since(start) != time.Hour {
			t.Fatal(time.Since(start))
		}
	})
}
