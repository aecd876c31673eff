package a

import (
	"fmt"
	"testing"
)

func Example() {
	fmt.Println(first())
	// Output: 1
}

func FuzzFirst(f *testing.F) {
	f.Add(1)
	f.Fuzz(func(t *testing.T, want int) {
		if first() != want {
			t.Fatal("wrong key")
		}
	})
}
