// Reports that the program reads its environment, which can hold secrets.

package syscall

var (
	// A dependency can read before the recorder is initialized.
	simHasReadEarly       bool
	simOnVariable         = func() { simHasReadEarly = true }
	simOnWholeEnvironment = func() { simHasReadEarly = true }
)

// PeerscopeWatchVariables sets what is called after Getenv has returned a possible secret, and before Environ.
func PeerscopeWatchVariables(onVariable, onWholeEnvironment func()) {
	simOnVariable = onVariable
	simOnWholeEnvironment = onWholeEnvironment
	if simHasReadEarly {
		onVariable()
	}
}

// PeerscopeEnviron is Environ for the recorder, whose read is not reported.
func PeerscopeEnviron() []string { return sharedEnviron() }

func simNoteVariable(key, value string) {
	const ours = "PEERSCOPE_"
	if len(key) >= len(ours) && key[:len(ours)] == ours {
		return
	}
	switch key {
	case "GOCOVERDIR", "GODEBUG", "GOROOT", "GOTMPDIR", "PWD", "TMPDIR", "TZ", "ZONEINFO":
		return // The standard library reads these in any test.
	}
	switch value {
	case "", "0", "1", "false", "true":
		return // A switch, such as VERBOSE=1.
	}
	simOnVariable()
}
