package stock

import "sync"

var mu sync.Mutex

func left(n *int) int {
	mu.Lock()
	defer mu.Unlock()
	return *n
}

func Take(n *int) {
	// Before.
	if left(n) > 0 {
		mu.Lock()
		*n--
		mu.Unlock()
	}
}
