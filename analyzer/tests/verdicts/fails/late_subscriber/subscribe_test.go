// A hang whose cause is a short sleep, and not the line that waits.
package a

import (
	"sync/atomic"
	"testing"
	"time"
)

func TestSubscribe(t *testing.T) {
	var isSubscribed atomic.Bool
	messages := make(chan int, 1)
	go isSubscribed.Store(true)
	time.Sleep(20 * time.Millisecond)
	if isSubscribed.Load() {
		messages <- 1
	}
	<-messages
}
