package a_test

import "testing"

func Test(t *testing.T) {
	results, done := make(chan int, 1), make(chan bool)
	go func() {
		close(done)
		results <- 1
	}()
	<-done
	select {
	case <-results:
	default:
		t.Fatal("no result")
	}
}
