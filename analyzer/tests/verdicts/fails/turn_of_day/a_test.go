package a

import (
	"testing"
	"time"
)

func TestDeliveredOnTheSameDay(t *testing.T) {
	sent := time.Now().UTC()
	time.Sleep(time.Second)
	delivered := time.Now().UTC()
	if delivered.Day() != sent.Day() {
		t.Fatal("a day late")
	}
}
