package a

import (
	"math/rand"
	"testing"
)

func timeout() int64 {
	return 150 + rand.Int63()%12
}

func first(peers map[int]bool) int {
	for peer := range peers {
		return peer
	}
	return 0
}

func TestNoTie(t *testing.T) {
	peer := first(map[int]bool{0: true, 1: true})
	if timeout() == timeout() && peer == 1 {
		t.Fatal("both peers time out at once")
	}
}
