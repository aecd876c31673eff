// Two deadlines pass at the same time, and only one of them matters.
package a

import (
	"context"
	"testing"
	"time"
)

func TestReply(t *testing.T) {
	_, stop := context.WithTimeout(context.Background(), 20*time.Millisecond)
	defer stop()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
	defer cancel()
	job, reply := make(chan bool, 1), make(chan error)
	go func() { <-job; reply <- ctx.Err() }()
	job <- true
	if err := <-reply; err != nil {
		t.Fatal(err)
	}
}
