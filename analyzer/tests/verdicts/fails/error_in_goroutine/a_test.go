package a

import (
	"math/rand"
	"sync"
	"testing"
	"time"
)

func TestDraw(t *testing.T) {
	var group sync.WaitGroup
	group.Add(1)
	done := make(chan bool)
	go func() { done <- true }()
	time.Sleep(time.Millisecond)
	go func() {
		if rand.Intn(4) == 0 {
			t.Error("drew zero, a timeout")
			return
		}
		group.Done()
	}()
	group.Wait()
	<-done
}
