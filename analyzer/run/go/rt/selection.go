// Skips the tests that the peerscope command has not selected for this process. The command uses this to run the tests
// that cannot be simulated separately from the others.

package rt

import (
	"fmt"
	"os"
	"strings"
	_ "unsafe" // For go:linkname.
)

// selectionEnv names a file with one rule per line: `only` or `except`, tests, and the directory of their
// package, separated by tabs. A rule without a directory applies to the packages that have none of their own.
// Only `except` can name a subtest.
const selectionEnv = "PEERSCOPE_SELECTION"

var selection struct {
	isOnly bool
	tests  []string
}

// selectTests runs before the trace is created. It ends a test binary that has nothing to run.
func selectTests() {
	path := os.Getenv(selectionEnv)
	// A test may start its own binary again, to run a helper.
	os.Unsetenv(selectionEnv)
	directory, err := os.Getwd()
	if err != nil || !strings.HasSuffix(os.Args[0], ".test") {
		return
	}
	nameSimulatedPackage(directory)
	if path == "" {
		return
	}
	rules, _ := os.ReadFile(path)
	for _, line := range strings.Split(string(rules), "\n") {
		if rule := strings.SplitN(line, "\t", 3); len(rule) == 3 && (rule[2] == "" || rule[2] == directory) {
			selection.isOnly, selection.tests = rule[0] == "only", strings.Fields(rule[1])
		}
	}
	if selection.isOnly && len(selection.tests) == 0 {
		fmt.Println("testing: warning: no tests to run")
		os.Exit(0)
	}
}

// isLeftOut is called by the overlay of package testing before each subtest.
//
//go:linkname isLeftOut peerscope.isLeftOut
var isLeftOut func(subtest string) bool

func init() { isLeftOut = isInSelection }

func isInSelection(name string) bool {
	for _, test := range selection.tests {
		if test == name {
			return true
		}
	}
	return false
}

// skipUnlessSelected ends a top-level test that is not selected, without recording it.
func skipUnlessSelected(t TB) {
	if name := t.Name(); isInSelection(name) != selection.isOnly && !strings.Contains(name, "/") {
		fmt.Println("peerscope: not in this run:", name)
		t.(interface{ SkipNow() }).SkipNow()
	}
}
