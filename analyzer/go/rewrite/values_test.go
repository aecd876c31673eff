//go:build go1.22

package main

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

func TestValuesLeaveTheRunUnchanged(t *testing.T) {
	out, events := simulatedBinary(t)("PEERSCOPE_SEED=1", "-test.run=Choices")
	prefix := filepath.Join(t.TempDir(), "values")
	t.Setenv("PEERSCOPE_VALUES", prefix+" 1000000")
	detailed, again := binaryOf(t, "testdata/simulated", options{simulated: true, detailed: true})("PEERSCOPE_SEED=1", "-test.run=Choices")
	if detailed != out || !reflect.DeepEqual(events, again) {
		t.Errorf("the run differs:\n%s\n%s", out, detailed)
	}
	if written, _ := filepath.Glob(prefix + ".*.records"); len(written) != 1 {
		t.Errorf("the logs are %v", written)
	}
}

// A package whose detailed form does not compile would silently run without it.
func TestValuesOfAllKindsOfStatementsCompile(t *testing.T) {
	for _, dir := range []string{"testdata/tricky", "testdata/modern", "testdata/lab"} {
		out := t.TempDir()
		if _, _, err := prepare(dir, dir, out, "../rt", options{simulated: true, detailed: true}); err != nil {
			t.Fatal(err)
		}
		detailed := 0
		filepath.WalkDir(out, func(path string, _ os.DirEntry, _ error) error {
			if text, _ := os.ReadFile(path); strings.Contains(string(text), "_ps.Statement(") {
				detailed++
			}
			return nil
		})
		if detailed == 0 {
			t.Errorf("%s has no detailed file", dir)
		}
	}
}
