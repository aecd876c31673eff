package a

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func TestDelivered(t *testing.T) {
	var queue, log sync.Mutex
	var delivered atomic.Bool
	letters := make(chan string, 1)
	go func() {
		queue.Lock()
		letters <- "hello"
		queue.Unlock()
	}()
	go func() {
		<-letters
		log.Lock()
		delivered.Store(true)
		log.Unlock()
	}()
	time.Sleep(5 * time.Millisecond)
	if !delivered.Load() {
		t.Fatal("not delivered")
	}
}
