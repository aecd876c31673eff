package a

import (
	"runtime"
	"testing"
)

func TestNoLeak(t *testing.T) {
	before, done := runtime.NumGoroutine(), make(chan bool)
	go func() {
		// Nothing follows this, except the end of the goroutine.
		close(done)
	}()
	<-done
	if runtime.NumGoroutine() != before {
		t.Fatal("leaked")
	}
}
