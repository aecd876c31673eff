package a

import (
	"log/slog"
	"testing"
	"time"
)

func participate(decisions chan bool, done chan bool) {
	commit := false
	select {
	case commit = <-decisions:
	case <-time.After(10 * time.Millisecond):
	}
	slog.Debug("decide", "txn", 1, "commit", commit)
	done <- true
}

// Only the rule notices that the participant aborts alone.
func TestCommit(t *testing.T) {
	decisions, done := make(chan bool, 1), make(chan bool)
	go participate(decisions, done)
	slog.Debug("decide", "txn", 1, "commit", true)
	decisions <- true
	<-done
}
