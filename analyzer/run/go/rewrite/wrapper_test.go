package main

import "testing"

func TestValuesFromTheLinkerAreSeen(t *testing.T) {
	for word, want := range map[string]bool{
		"-X a.key=1": true, "-ldflags=-s -X 'a.key=1'": true, "-count=1 -ldflags=all=-X=a.key=1": true,
		"-ldflags=-s -w": false, "-overlay=/tmp/a-X b/overlay.json": false,
	} {
		if got := linkedValues([]string{"test", word}) != ""; got != want {
			t.Errorf("%s: got %v", word, got)
		}
	}
}
