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
	for i := 1; i < len(os.Args); i++ {
		// A search passes the name of a test as a word of its own.
		if !strings.HasPrefix(os.Args[i], "-test.") && os.Args[i-1] != "-test.run" {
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
