package a

import (
	"runtime"
	"testing"
)

func TestNoLeak(t *testing.T) {
	before, done := runtime.NumGoroutine(), make(chan bool)
	go func() {
		done <- true
		close(done)
	}()
	<-done
	if runtime.NumGoroutine() != before {
		t.Fatal("leaked")
	}
}
