package causes

import (
	"sync"
	"sync/atomic"
)

type Door struct {
	turned atomic.Int32
	mu     sync.Mutex
	locked int
}

func (d *Door) Turn()         { d.turned.Add(1) }
func (d *Door) Turned() int32 { return d.turned.Load() }

func (d *Door) Lock() {
	d.mu.Lock() // to write
	d.locked++
	d.mu.Unlock()
}

func (d *Door) Locked() int {
	d.mu.Lock() // to read
	defer d.mu.Unlock()
	return d.locked
}
