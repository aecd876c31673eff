//go:build simulation && linux

// Records what a node prints as its log, so that any logging library shows in its lane.

package rt

import "strings"

func recordOutput(text string) {
	// The line of a logger that is recorded anyway has just preceded its output.
	if g := Current(); latestLog != eventCount {
		g.Emit(userSite(g), "log", "msg", strings.TrimSpace(text), "topic", "output")
	}
	latestLog = -1
}
