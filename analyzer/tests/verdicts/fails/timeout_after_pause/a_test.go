// After a short pause, the test polls until `go test` ends it.
package a

import (
	"context"
	"sync/atomic"
	"testing"
	"time"
)

func TestPoll(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
	defer cancel()
	var done atomic.Bool
	go func() { done.Store(ctx.Err() == nil) }()
	for !done.Load() {
		time.Sleep(10 * time.Second)
	}
}
