package a

import "sync/atomic"

type Shelf struct{ left atomic.Int64 }

func (s *Shelf) Take() {
	if s.left.Load() > 0 {
		s.left.Add(-1)
	}
}

func Price(items int) int { return items + 3 }

func Tax(price int) int { return price - 10 }
