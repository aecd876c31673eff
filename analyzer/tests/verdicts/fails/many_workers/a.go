package a

import (
	"sync"
)

var mu sync.Mutex

func add(total *int) {
	mu.Lock()
	sum := *total + 1
	mu.Unlock()
	mu.Lock()
	*total = sum
	mu.Unlock()
}
