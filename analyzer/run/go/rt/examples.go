// Records examples as tests. They run on the main goroutine, which belongs to each of them in turn.

package rt

import (
	"strings"
	_ "unsafe" // For go:linkname.
)

// Example is called on entry to an example. It returns nil if a test or another example has called it.
func Example(site *Site, position int, name string) *TestTask {
	stack := callStack()
	if len(stack) < 2 || stack[1].Function != "testing.runExample" {
		return nil
	}
	g := Current()
	if isSimulated {
		reseedForTest(name, position)
	}
	rec.Lock()
	defer rec.Unlock()
	g.enterTest(site, name)
	g.emit(site, "test.begin", "name", name)
	return &TestTask{g: g}
}

// onExampleEnd is called by the overlay of package testing, with the difference from the expected output.
//
//go:linkname onExampleEnd peerscope.onExampleEnd
var onExampleEnd func(failure string)

func init() { onExampleEnd = endExample }

func endExample(failure string) {
	g := Current()
	rec.Lock()
	defer rec.Unlock()
	switch {
	case g.test == nil || g.test.ended:
	case failure == "":
		g.endTest("pass")
	default:
		message := strings.ReplaceAll(strings.TrimSpace(failure), "\n", " ")
		g.emitUrgent(assertionEvent, g.test.site, "log", "msg", message, "level", "error", "topic", "test")
		g.abortTest(nil, message)
	}
	g.test, g.Scope = nil, processScope
}
