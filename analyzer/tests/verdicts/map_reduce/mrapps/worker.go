// A program that the test script builds and starts, like a worker of the MapReduce lab.
package main

import "sync"

func main() {
	var mu sync.Mutex
	for range 2 {
		mu.Lock()
		mu.Unlock()
	}
}
