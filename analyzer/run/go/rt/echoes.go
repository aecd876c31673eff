// Recognizes the printed form of a line that is already in the trace, so that a rule counts the line once.

package rt

import "strings"

const (
	maxAwaitedEchoes = 64
	// A logger may escape or wrap a long message, and the simulator passes on only the start of a write.
	maxEchoSize = 80
)

// awaitedEcho is a line that has not been printed yet. A writer may take a lock first, buffer the line, or pass it on.
type awaitedEcho struct {
	peer    interface{}
	message string
}

// awaitedEchoes needs no lock, because only a simulation records what a program prints.
var awaitedEchoes []awaitedEcho

func awaitEcho(g *G, message string) {
	if !isSimulated {
		return
	}
	message, _, _ = strings.Cut(strings.TrimSpace(startOf(message, maxEchoSize)), "\n")
	if message == "" {
		return
	}
	if len(awaitedEchoes) == maxAwaitedEchoes {
		awaitedEchoes = removeAt(awaitedEchoes, 0)
	}
	awaitedEchoes = push(awaitedEchoes, awaitedEcho{g.Scope.Peer, message})
}

// withoutEchoes returns the other lines of what g prints.
func withoutEchoes(g *G, text string) string {
	var others []string
	for _, line := range strings.Split(text, "\n") {
		if !takeEcho(g, line) {
			others = append(others, line)
		}
	}
	return strings.Join(others, "\n")
}

func takeEcho(g *G, line string) bool {
	for i, echo := range awaitedEchoes {
		if echo.peer == g.Scope.Peer && strings.Contains(line, privateCopy(echo.message)) {
			awaitedEchoes = removeAt(awaitedEchoes, i)
			return true
		}
	}
	return false
}

// repeatsLine reports whether a handler of log/slog is passing its current line on to another logger as this text.
func (g *G) repeatsLine(text string) bool {
	return g.line != nil && strings.Contains(privateCopy(text), startOf(g.line.message, maxEchoSize))
}
