package a

import (
	"testing"
	"time"
)

func await(t *testing.T, work time.Duration) {
	t.Helper()
	done := make(chan bool, 1)
	go func() { time.Sleep(work); done <- true }()
	select {
	case <-done:
	case <-time.After(30 * time.Millisecond):
		t.Fatal("too slow")
	}
}

func TestShort(t *testing.T) { await(t, time.Millisecond) }

func TestLong(t *testing.T) { await(t, 9*time.Millisecond) }
