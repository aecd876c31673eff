package a

import (
	"math/rand"
	"testing"
	"time"
)

func TestDraw(t *testing.T) {
	if rand.Intn(4) == 0 {
		t.Error("drew zero")
		time.Sleep(time.Hour)
	}
}
