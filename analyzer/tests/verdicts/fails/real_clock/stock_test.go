package stock

import (
	"testing"
	"time"
)

func TestFresh(t *testing.T) {
	since := time.Now()
	if !IsFresh(since) {
		t.Fatal("stale")
	}
}
