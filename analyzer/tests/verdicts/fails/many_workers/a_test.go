package a

import (
	"testing"
)

func TestSum(t *testing.T) {
	total, done := 0, make(chan bool)
	for range 30 {
		go func() { add(&total); done <- true }()
	}
	for range 30 {
		<-done
	}
	if total != 30 {
		t.Fatal("an update was lost")
	}
}
