package a

import (
	"dog"
	"testing"
	"time"
)

func TestWork(t *testing.T) {
	defer dog.Watch(time.Second).Stop()
	done := make(chan bool)
	go func() { time.Sleep(500 * time.Millisecond); done <- true }()
	<-done
}
