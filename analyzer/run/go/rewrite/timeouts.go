// Keeps `go test` from killing a simulated test by the real clock.
//
// The go command passes -timeout to the test binary, where it is virtual time, and also kills the binary a minute
// after that much real time. It does not if the timeout is negative. The wrapper of `go` therefore negates the
// timeout, and the simulated package testing restores it.

package main

import (
	"os"
	"strings"
	"time"
)

const defaultTimeout = "-timeout=10m"

// withoutRealTimeout returns the arguments for a simulated `go test`, and changes GOFLAGS in the same way.
func withoutRealTimeout(args []string) []string {
	inherited := strings.Split(defaultTimeout+" "+os.Getenv("GOFLAGS"), " ")
	os.Setenv("GOFLAGS", strings.Join(negateTimeouts(inherited), " "))
	return negateTimeouts(args)
}

// negateTimeouts changes the flags that the go command reads. It leaves an invalid value for that command to report.
func negateTimeouts(words []string) []string {
	negated := func(value string) string {
		timeout, err := time.ParseDuration(value)
		switch {
		case err != nil:
			return value
		case timeout <= 0:
			return "0"
		}
		return (-timeout).String()
	}
	words = concat(words)
	for i := 0; i < len(words) && !listed("-args --args --", words[i]); i++ {
		switch name, value, hasValue := strings.Cut(words[i], "="); {
		case name == "" || !listed("-timeout --timeout -test.timeout --test.timeout", name):
		case hasValue:
			words[i] = name + "=" + negated(value)
		case i+1 < len(words):
			words[i+1] = negated(words[i+1])
		}
	}
	return words
}
