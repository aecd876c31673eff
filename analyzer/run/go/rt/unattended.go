// Tells a user who starts a traced executable by hand that it is not the ordinary one. A simulated one does not start.

package rt

import "os"

func init() {
	if isSimulated || os.Getenv("PEERSCOPE_TRACE") != "" {
		return
	}
	// A test may start the executable with an empty environment and read its output, so only a terminal gets the line.
	if info, err := os.Stderr.Stat(); err == nil && info.Mode()&os.ModeCharDevice != 0 {
		// The rewriter recognizes an instrumented executable by the start of this text.
		println(os.Args[0] + " was built by Peerscope for tracing; remove it, and build it again")
	}
}
