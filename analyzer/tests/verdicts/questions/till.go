package till

import (
	"sync"
	"time"
)

type Sale struct {
	Item  string
	Price int
}

// String must not be called by a print, because it would block.
func (s Sale) String() string { select {} }

type Till struct {
	mu     sync.Mutex
	sold   map[string][]Sale
	total  int
	opened time.Time
}

func (t *Till) Sell(sale Sale) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if known, ok := t.sold[sale.Item]; ok && len(known) > 2 {
		return
	} else if sale.Price < 0 {
		panic("a refund")
	}
	t.sold[sale.Item] = append(t.sold[sale.Item], sale)
	t.total += sale.Price
}

func (t *Till) Total() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.total
}

func (t *Till) Unused() {}

func drain(sales <-chan Sale, t *Till) {
selling:
	for {
		select {
		case sale, isOpen := <-sales:
			if !isOpen {
				break selling
			}
			t.Sell(sale)
		case <-time.After(time.Hour):
		}
	}
}

func sum(count int) (total int) {
	for i := 0; i < count; i++ {
		total += i
	}
	return total
}

func scopes() (i int) {
again:
	i++
	if i < 3 {
		goto again
	}
	for i := range [2]bool{} {
		func(peer int) { _ = peer }(i + 7)
	}
	isNew, i := true, 9
	_ = isNew
	return i
}
