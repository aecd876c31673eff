// A timer that is due at once races with the call that stops it, and its callback crashes.
package a

import (
	"sync"
	"testing"
	"time"
)

func TestStop(t *testing.T) {
	var mu sync.Mutex
	var counts map[string]int
	timer := time.AfterFunc(0, func() { counts["timeouts"]++ })
	mu.Lock()
	mu.Unlock()
	timer.Stop()
}
