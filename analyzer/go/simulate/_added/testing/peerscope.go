package testing

import (
	"os"
	"strings"
)

// A simulated `go test` gets its timeout negated, which turns off the go command's watchdog. See rewrite/watchdog.go.
func init() {
	for i, arg := range os.Args {
		if timeout, isNegated := strings.CutPrefix(arg, "-test.timeout=-"); isNegated {
			os.Args[i] = "-test.timeout=" + timeout
		}
	}
}
