package kvraft

import (
	"testing"
	"time"
)

// Each operation completes, but the client never does.
func TestPollsForever(t *testing.T) {
	ck, done := makeConfig(t).clerk(), make(chan bool)
	go func() {
		for ck.Get("lock") != "free" {
			time.Sleep(5 * time.Second)
		}
		done <- true
	}()
	<-done
}
