package main

import (
	"strings"
	"testing"
)

func TestMessagesOfHelpersHaveTheLineThatGoPrints(t *testing.T) {
	f := newFixture(t, writeSources(t, t.TempDir(), map[string]string{
		"go.mod": "module m\ngo 1.21\n",
		"m_test.go": `package m
import "testing"
type harness struct{ *testing.T }
func inner(t testing.TB, text string) { t.Helper(); t.Error(text) }
func outer(t *testing.T) { t.Helper(); inner(t, "nested") }
func unmarked(t *testing.T) { inner(t, "unmarked") }
func (h harness) stop() { h.Helper(); h.Fatal("embedded") }
func TestNested(t *testing.T) { outer(t) }
func TestUnmarked(t *testing.T) { unmarked(t) }
func TestEmbedded(t *testing.T) { harness{t}.stop() }
func TestItself(t *testing.T) { t.Helper(); t.Error("itself") }
`,
	}))
	out, events := f.trace("test")
	for why, src := range map[string]string{"nested": "8", "unmarked": "6", "embedded": "10", "itself": "11"} {
		expectEvents(t, events, 1, traceEvent{"kind": "test.end", "why": why, "src": "m_test.go:" + src})
		if !strings.Contains(out, "m_test.go:"+src+": "+why) {
			t.Errorf("Go prints %q at another line", why)
		}
	}
}

func TestFailuresWithoutAMessageHaveTheirLine(t *testing.T) {
	f := newFixture(t, writeSources(t, t.TempDir(), map[string]string{
		"go.mod": "module m\ngo 1.21\n",
		"m_test.go": `package m
import "testing"
func TestFail(t *testing.T) {
	t.Fail() }
func TestFailNow(t *testing.T) { t.Run("a", func(t *testing.T) { t.Log("no leader")
	t.FailNow() }) }
func TestBoth(t *testing.T) { t.Error("first")
	t.FailNow() }
`,
	}))
	_, events := f.trace("test")
	for why, line := range map[string]string{"it called Fail": "4", "it called FailNow, after logging: no leader": "6", "first": "7"} {
		expectEvents(t, events, 1, traceEvent{"kind": "test.end", "why": why, "src": "m_test.go:" + line})
	}
	expectEvents(t, events, 3, traceEvent{"topic": "test", "level": "error"})
}

func TestFailuresOfUntracedLibrariesHaveTheirMessageAndTheUsersLine(t *testing.T) {
	f := newFixture(t, writeSources(t, t.TempDir(), map[string]string{
		"go.mod":             "module m\ngo 1.21\nrequire lib.test/check v1.0.0\n",
		"vendor/modules.txt": "# lib.test/check v1.0.0\n## explicit\nlib.test/check\n",
		"vendor/lib.test/check/check.go": `package check
import ("runtime/debug"; "testing")
func Fail(t *testing.T) { t.Errorf("\n\tError Trace:\tm_test.go:3\n\tError:      \tNot equal\n\tTest:       \t%s\n", t.Name()) }
func Stop(t *testing.T) { t.Fatal("stopped") }
func Suite(t *testing.T, method func()) {
	t.Run("method", func(t *testing.T) {
		defer func() { t.Errorf("test panicked: %v\n%s", recover(), debug.Stack()) }()
		method()
	})
}`,
		"m_test.go": `package m
import ("testing"; "lib.test/check")
func TestAssert(t *testing.T) { check.Fail(t) }
func TestStop(t *testing.T) { check.Stop(t) }
func method() { panic("boom") }
func TestSuite(t *testing.T) { check.Suite(t, method) }
func TestOwn(t *testing.T) { fail := t.Error; fail("own") }
`,
	}))
	_, events := f.trace("test")
	for why, line := range map[string]string{"Not equal": "3", "stopped": "4", "test panicked: boom": "5", "own": "7"} {
		expectEvents(t, events, 1, traceEvent{"kind": "test.end", "why": why, "src": "m_test.go:" + line})
	}
	expectEvents(t, events, 4, traceEvent{"topic": "test"})
}
