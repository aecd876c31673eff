//go:build simulation && linux

// Records what a node prints as its log, so that any logging library shows in its lane, and where it handles a request.

package rt

import "strings"

func recordOutput(text string) {
	// The line of a logger that is recorded anyway has just preceded its output.
	if g := Current(); latestLog != eventCount {
		g.Emit(userSite(g), "log", "msg", strings.TrimSpace(text), "topic", "output")
	}
	latestLog = -1
}

// recordHandler records the innermost calls of the system's own code, when a request first synchronizes.
//
//go:noinline
func (g *G) recordHandler() {
	const most = 3
	count := 0
	for frame := framePointer(); frame != nil && count < most; frame = frame.caller {
		for _, f := range framesAt(frame.returnTo) {
			if f.origin == fromProgram && count < most && !f.isGenerated {
				g.isRequested = false
				g.Emit(f.site(), "log", "msg", "handles a request", "level", "trace", "topic", "node-handler", "depth", count)
				count++
			}
		}
	}
}
