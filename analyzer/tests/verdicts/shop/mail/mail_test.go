package mail

import (
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"a/limits"
)

func deliver() bool {
	var isDone atomic.Bool
	go func() { isDone.Store(true) }()
	time.Sleep(limits.Grace)
	return isDone.Load()
}

func TestRows(t *testing.T) {
	for _, row := range strings.Fields("usual " + os.Getenv("EXTRA_ROW")) {
		t.Run(row, func(t *testing.T) {
			if !deliver() {
				t.Fatal("the first was not delivered")
			}
			if !deliver() {
				t.Fatal("the second was not delivered")
			}
		})
	}
}
