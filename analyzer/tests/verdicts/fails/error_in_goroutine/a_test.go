package a

import (
	"math/rand"
	"sync"
	"testing"
)

func TestDraw(t *testing.T) {
	var group sync.WaitGroup
	group.Add(1)
	go func() {
		if rand.Intn(4) == 0 {
			t.Error("drew zero, a timeout")
			return
		}
		group.Done()
	}()
	group.Wait()
}
