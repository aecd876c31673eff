package a

import "sync/atomic"

func Double(n int) int {
	out := make(chan int)
	go func() { out <- n * 2 }()
	return <-out
}

func Half(n int) int { return n / 2 }

type Cell struct{ value atomic.Int64 }

// Fill stores the result of compute at any time before the channel closes.
func (c *Cell) Fill(compute func() int64) <-chan bool {
	done := make(chan bool)
	go func() {
		c.value.Store(compute())
		close(done)
	}()
	return done
}

func (c *Cell) IsFull() bool { return c.value.Load() != 0 }

var calls int64

func Count() { calls++ }
