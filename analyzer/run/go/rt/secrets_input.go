//go:build simulation

// Notices that a simulated program has input from its command line, its environment or the linker.

package rt

import (
	"os"
	"runtime/debug"
	"strings"
	"syscall"
)

func init() {
	linked := linkedValues()
	if linked != "" {
		noteSecrets()
	}
	syscall.PeerscopeWatchVariables(noteSecrets, noteEnvironment)
	for i := 1; i < len(os.Args); i++ {
		// A search passes the name of a test as a word of its own.
		if !strings.HasPrefix(os.Args[i], "-test.") && os.Args[i-1] != "-test.run" {
			noteSecrets()
		}
	}
	if concealsAll {
		concealNumbersIn(append(syscall.PeerscopeEnviron(), os.Args[1:]...))
		concealNumbersIn([]string{linked})
	}
}

// linkedValues returns the flags of the build, if they set a variable with -X.
func linkedValues() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, setting := range info.Settings {
			if setting.Key == "-ldflags" && strings.Contains(setting.Value, "-X") {
				return setting.Value
			}
		}
	}
	// Go leaves them out with -trimpath, and from most tests before 1.24. The wrapper of `go` has seen them.
	return os.Getenv("PEERSCOPE_LINKED")
}

func noteEnvironment() {
	// A lab's tester only passes the environment on to its daemons, whose own reads are noticed.
	if !isLab {
		noteSecrets()
	}
}
