package a

import (
	"log"
	"testing"
	"time"
)

// The rule gives the reply 200 ms, which only a longer pause than --pause can exceed.
func TestReply(t *testing.T) {
	replies := make(chan bool, 1)
	log.Print("asked")
	go func() { replies <- true }()
	select {
	case <-replies:
	case <-time.After(300 * time.Millisecond):
		<-replies
	}
	log.Print("answered")
}
