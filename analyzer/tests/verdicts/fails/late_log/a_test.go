// A goroutine logs after its signal. If the last test has ended by then, package testing panics.
package a

import (
	"testing"
	"time"
)

func TestSend(t *testing.T) {
	sent, logged := make(chan bool), make(chan bool)
	go func() {
		defer close(logged)
		close(sent)
		t.Log("sent at", time.Now())
	}()
	<-sent
	time.Sleep(10 * time.Millisecond)
}
