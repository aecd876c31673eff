package a

import (
	"sync"
	"sync/atomic"
)

// A Mailbox holds one value. It can lose a wakeup in two ways, and the line with FIX repairs only the first:
//  1. Put wakes the reader while it still holds the lock;
//  2. Get asks for a wakeup only after it has looked.
type Mailbox struct {
	mu      sync.Mutex
	value   atomic.Int64
	waiting atomic.Bool
	ready   chan bool
}

var visits atomic.Int64

// count has no part in the bug, but gives a search many other orders to try.
func count() {
	for range 15 {
		visits.Add(1)
	}
}

func (m *Mailbox) wake() {
	if m.waiting.Swap(false) {
		m.ready <- true
	}
}

func (m *Mailbox) Put(value int64) {
	count()
	m.mu.Lock()
	m.value.Store(value)
	// FIX m.mu.Unlock(); m.wake(); return
	m.wake()
	count()
	m.mu.Unlock()
}

func (m *Mailbox) Get() int64 {
	count()
	for {
		if m.mu.TryLock() {
			value := m.value.Load()
			m.waiting.Store(value == 0)
			m.mu.Unlock()
			if value != 0 {
				return value
			}
		} else {
			m.waiting.Store(true)
		}
		<-m.ready
	}
}
