package a

import (
	"testing"
	"time"
)

func TestDouble(t *testing.T) {
	if Double(6) != 12 {
		t.Fatal("wrong double")
	}
}

func TestHalf(t *testing.T) {
	if Half(6) != 3 {
		t.Fatal("wrong half")
	}
}

func TestBackground(t *testing.T) {
	var cell Cell
	// FIX gate := make(chan bool)
	done := cell.Fill(func() int64 {
		// FIX <-gate
		return 1
	})
	if cell.IsFull() {
		t.Fatal("too early")
	}
	// FIX close(gate)
	<-done
}

func TestStartsSoon(t *testing.T) {
	done := make(chan bool)
	go func() { close(done) }()
	select {
	case <-done:
	case <-time.After(10 * time.Millisecond):
		t.Fatal("not started")
	}
}

func TestEndsSoon(t *testing.T) {
	done := make(chan bool)
	go func() { close(done) }()
	select {
	case <-done:
	case <-time.After(10 * time.Millisecond):
		t.Fatal("not ended")
	}
}

func TestCount(t *testing.T) {
	done := make(chan bool)
	go func() { Count(); close(done) }()
	Count()
	<-done
}
