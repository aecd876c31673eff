// Reports a traced executable in the place of an ordinary one, and the reverse. A simulated one does not start by hand.

package rt

import (
	"bytes"
	"os"
	"path/filepath"
	"sync"
)

// tracedMark is in every traced executable. The rewriter also recognizes one by the start of this text.
const tracedMark = " was built by Peerscope for tracing"

func init() {
	if isSimulated || os.Getenv("PEERSCOPE_TRACE") != "" {
		return
	}
	// A test may start the executable with an empty environment and read its output, so only a terminal gets the line.
	if info, err := os.Stderr.Stat(); err == nil && info.Mode()&os.ModeCharDevice != 0 {
		println(os.Args[0] + tracedMark + "; remove it, and build it again")
	}
}

// checkedDaemons has the paths that CheckDaemon has read.
var checkedDaemons sync.Map

// CheckDaemon reports a gap if the tester of the 2026 lab starts a program that is not traced.
func CheckDaemon(site *Site, path string) {
	if _, isChecked := checkedDaemons.LoadOrStore(path, true); isChecked {
		return
	}
	// The tester itself reports a program that is missing.
	if content, err := os.ReadFile(path); err == nil && !bytes.Contains(content, []byte(tracedMark)) {
		Gap(site, "the peers, because `"+filepath.Base(path)+"` was built without Peerscope; run the course's `make` under `peerscope test`, or add --simulate")
	}
}
