package a

import (
	"sync"
	"testing"
	"time"
)

type call struct{ pending sync.WaitGroup }

func TestReuse(t *testing.T) {
	calls, done := sync.Pool{New: func() any { return new(call) }}, make(chan bool)
	for tasks := range 2 {
		go func() {
			time.Sleep(time.Duration(tasks) * time.Second)
			c := calls.Get().(*call)
			for range tasks {
				c.pending.Add(1)
				go c.pending.Done()
			}
			c.pending.Wait()
			calls.Put(c)
			done <- true
		}()
	}
	<-done
	<-done
}
