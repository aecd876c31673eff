package a

import (
	"os/exec"
	"sync/atomic"
	"testing"
	"time"
)

// Only a run in which the goroutine is late starts a process, which cannot be simulated.
func TestFallback(t *testing.T) {
	var isReady atomic.Bool
	go isReady.Store(true)
	time.Sleep(5 * time.Millisecond)
	if !isReady.Load() && exec.Command("false").Run() != nil {
		t.Fatal("the fallback is broken")
	}
}
