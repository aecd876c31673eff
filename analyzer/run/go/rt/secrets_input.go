//go:build simulation

// Notices that a simulated program has input from its command line or its environment.

package rt

import (
	"os"
	"strings"
	"syscall"
)

func init() {
	syscall.PeerscopeWatchVariables(noteSecrets, noteEnvironment)
	for _, argument := range os.Args[1:] {
		if !strings.HasPrefix(argument, "-test.") {
			noteSecrets()
		}
	}
	if concealsAll {
		concealNumbersIn(append(syscall.PeerscopeEnviron(), os.Args[1:]...))
	}
}

func noteEnvironment() {
	// A lab's tester only passes the environment on to its daemons, whose own reads are noticed.
	if !isLab {
		noteSecrets()
	}
}
