// Package check has the assertion that all tests of the module share.
package check

import "testing"

func Equal(t *testing.T, got, want int) {
	if got != want {
		t.Fatalf("got %d, want %d", got, want)
	}
}
