package main

import (
	"strings"
	"testing"
)

func TestTimeoutsOfGoTestAreNegated(t *testing.T) {
	for command, want := range map[string]string{
		"test -timeout 3m -run A .":                  "test -timeout -3m0s -run A .",
		"-C test test --test.timeout=1s":             "-C test test --test.timeout=-1s",
		"test -timeout=-1s -timeout 0 -timeout=soon": "test -timeout=0 -timeout 0 -timeout=soon",
		"test  -args -timeout=1s":                    "test  -args -timeout=1s",
		"test -timeout":                              "test -timeout",
		"-C test run . -timeout=1s":                  "-C test run . -timeout=1s",
	} {
		args := strings.Split(command, " ")
		if subcommand(args) == "test" {
			args = negateTimeouts(args)
		}
		if got := strings.Join(args, " "); got != want {
			t.Errorf("%s: got %s", command, got)
		}
	}
}
