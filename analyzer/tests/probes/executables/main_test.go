package main

import (
	"bytes"
	"os/exec"
	"testing"
)

func TestKeysDiffer(t *testing.T) {
	if bytes.Equal(key(), key()) {
		t.Fatal("two keys are equal")
	}
}

func TestAppRuns(t *testing.T) {
	if out, err := exec.Command("./app").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}
