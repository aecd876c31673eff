package stock

import (
	"testing"
	"time"
)

func TestSoon(t *testing.T) {
	n := 1
	go Take(&n)
	time.Sleep(3 * time.Millisecond)
	if left(&n) != 0 {
		t.Fatal("not taken")
	}
}
