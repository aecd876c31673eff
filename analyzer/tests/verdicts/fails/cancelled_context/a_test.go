package a

import (
	"context"
	"testing"
)

func work(ctx context.Context, results chan<- string) {
	select {
	case <-ctx.Done():
		results <- "cancelled"
	default:
		results <- "worked"
	}
}

func start(results chan<- string) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	started := make(chan bool)
	go func() {
		close(started)
		work(ctx, results)
	}()
	<-started
}

func TestWork(t *testing.T) {
	results := make(chan string, 1)
	start(results)
	if result := <-results; result != "worked" {
		t.Fatal(result)
	}
}
