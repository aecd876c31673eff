// The test does not wait for one goroutine, and either of two assertions can notice that.
package a

import (
	"sync/atomic"
	"testing"
)

func TestStop(t *testing.T) {
	var stopping, stopped atomic.Bool
	begun, done := make(chan bool), make(chan bool)
	go func() { close(begun); begin(&stopping); finish(&stopped); close(done) }()
	<-begun
	if !stopping.Load() {
		t.Fatal("not stopping")
	}
	if !stopped.Load() {
		t.Fatal("not stopped")
	}
}

func begin(flag *atomic.Bool)  { flag.Store(true) }
func finish(flag *atomic.Bool) { flag.Store(true) }
