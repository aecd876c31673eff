// Package provoked has small programs for the search: some fail in a rare order, and some only if time is stolen.
package provoked

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// closeAfterWork closes a channel after so many steps that an ordinary schedule never lets it overtake a send.
func closeAfterWork(events chan int) {
	var mu sync.Mutex
	for range 20 {
		mu.Lock()
		mu.Unlock()
	}
	close(events)
}

func publish(events chan int) {
	select {
	case events <- 1:
	default:
	}
}

func increment(n *atomic.Int32) { n.Store(n.Load() + 1) }

type seats struct {
	mu   sync.Mutex
	free int
}

func (s *seats) buyAfter(pause time.Duration) {
	time.Sleep(pause)
	s.mu.Lock()
	free := s.free
	s.mu.Unlock()
	if free > 0 {
		s.mu.Lock()
		s.free--
		s.mu.Unlock()
	}
}

func acknowledge() <-chan bool {
	ack := make(chan bool, 1)
	go func() { ack <- true }()
	return ack
}

func beforeTimer() bool {
	ack := acknowledge()
	select {
	case <-ack:
		return true
	case <-time.After(20 * time.Millisecond):
		return false
	}
}

func beforeContext() bool {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
	defer cancel()
	ack := acknowledge()
	select {
	case <-ack:
		return true
	case <-ctx.Done():
		return false
	}
}

func beforeDeadline() bool {
	start := time.Now()
	<-acknowledge()
	return time.Since(start) < 20*time.Millisecond
}
