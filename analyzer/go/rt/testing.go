// Tests, subtests and their failure messages.

package rt

import (
	"fmt"
	"os"
	"strconv"
	"strings"
)

// TB is the part of testing.TB that is needed here. Importing testing would link it into every program.
type TB interface {
	Name() string
	Failed() bool
	Skipped() bool
	Helper()
	Cleanup(func())
	Log(...interface{})
	Error(...interface{})
	Fatal(...interface{})
}

// TestRun is one run of a top-level test, including its subtests.
type TestRun struct {
	name, why string
	site      *Site // Of the first failure, or else of the function.
	scope     *Scope
	task      *G
	ended     bool
}

// TestTask is the goroutine of a test or subtest.
type TestTask struct {
	t         TB
	g, parent *G
	topLevel  bool
}

var (
	runsOfTest table[int]
	taskJoin   = newKind("task.join", "child")
	taskJoined = newKind("task.joined", "child")
)

func init() {
	for _, arg := range os.Args {
		if strings.HasPrefix(arg, "-test.gocoverdir=") {
			Gap(nil, "files that -cover measures are not traced, because it ignores build overlays; run without -cover")
		}
	}
}

// Test is called on entry to each func(*testing.T). It returns nil unless package testing has just
// started a goroutine for that function. The position is that among the package's tests.
func Test(site *Site, position int, t TB) *TestTask {
	rec.Lock()
	known := knownTask() != nil
	rec.Unlock()
	if known || !onTestGoroutine() {
		return nil
	}
	name := t.Name()
	task := &TestTask{t: t}
	t.Cleanup(task.cleanUp)

	if isSimulated && !strings.Contains(name, "/") {
		simulatedTestStart = nanotime()
		beginSimulatedTest(hashString(name)+uint64(runsOfTest.get(hashString(name))), position)
	}

	rec.Lock()
	defer rec.Unlock()
	task.parent = creator()
	g := newTask(&Site{Src: site.Src, Name: name}, task.parent)
	task.g, task.topLevel = g, g.test == nil
	if task.topLevel {
		id, run := name, runsOfTest.get(hashString(name))+1
		runsOfTest.put(hashString(name), run)
		if run > 1 {
			id += "#" + strconv.Itoa(run)
		}
		g.Scope = NewScope(id, nil, nil, 0)
		g.test = &TestRun{name: name, site: site, scope: g.Scope, task: g}
	}
	if parent := task.parent; parent != nil {
		// The parent is blocked in package testing, and cannot record this itself.
		parent.record(g.site, taskSpawn, g.ID)
		parent.recordWait(site, taskJoin, g.ID)
		parent.joining = g
	}
	g.attach()
	testTasks = push(testTasks, g)
	if task.topLevel {
		g.emit(site, "test.begin", "name", name)
	}
	return task
}

func onTestGoroutine() bool {
	stack := callStack()
	return len(stack) >= 2 && stack[len(stack)-2].Function == "testing.tRunner"
}

// Return is deferred by the test function.
func (task *TestTask) Return() {
	if task != nil {
		if site := panicSite(); site != nil {
			panic(task.g.crash(site, recover()))
		}
	}
}

// cleanUp runs after the test's subtests and its own cleanup functions.
func (task *TestTask) cleanUp() {
	g, verdict := task.g, "pass"
	if task.t.Failed() {
		verdict = "fail"
	} else if task.t.Skipped() {
		verdict = "skip"
	}
	if task.topLevel && onTestEnd != nil {
		onTestEnd(g)
	}
	rec.Lock()
	defer rec.Unlock()
	if task.topLevel && !g.test.ended {
		g.endTest(verdict)
	}
	g.detach()
	testTasks = without(testTasks, g)
	if task.parent != nil && task.parent.joining == g {
		task.parent.record(g.site, taskJoined, g.ID)
	}
}

func (g *G) endTest(verdict string) {
	run, scope := g.test, g.Scope
	run.ended, g.Scope = true, run.scope
	var why interface{}
	if verdict == "fail" && run.why != "" {
		why = run.why
	}
	g.emit(run.site, "test.end", "name", run.name, "verdict", verdict, "why", why)
	g.Scope = scope
}

func (g *G) noteFailure(site *Site, why string) {
	if g.test != nil && g.test.why == "" {
		g.test.site, g.test.why = site, why
	}
}

// abortTest fails g's test, if it has one, because the process is about to end.
func (g *G) abortTest(site *Site, why string) {
	if g.test != nil && !g.test.ended {
		g.noteFailure(site, why)
		g.endTest("fail")
	}
}

// TracedTest stands in for the receiver of one call on a testing.TB.
type TracedTest struct {
	site *Site
	t    TB
}

func (s *Site) Testing(t TB) TracedTest { return TracedTest{s, t} }

func (t TracedTest) note(level, text string) string {
	g := Current()
	text = strings.TrimSuffix(text, "\n")
	rec.Lock()
	defer rec.Unlock()
	g.emit(t.site, "log", "msg", text, "level", level, "topic", "test")
	if level == "error" {
		g.noteFailure(t.site, text)
	}
	return text
}

// fatal ends a top-level test at once, so that reports show the state before its deferred cleanup.
func (t TracedTest) fatal(text string) string {
	text = t.note("error", text)
	g := Current()
	rec.Lock()
	defer rec.Unlock()
	if g.test != nil && g.test.task == g {
		g.abortTest(t.site, text)
	}
	return text
}

func (t TracedTest) Log(args ...interface{}) {
	t.t.Helper()
	t.t.Log(t.note("info", fmt.Sprintln(args...)))
}

func (t TracedTest) Logf(format string, args ...interface{}) {
	t.t.Helper()
	t.t.Log(t.note("info", fmt.Sprintf(format, args...)))
}

func (t TracedTest) Error(args ...interface{}) {
	t.t.Helper()
	t.t.Error(t.note("error", fmt.Sprintln(args...)))
}

func (t TracedTest) Errorf(format string, args ...interface{}) {
	t.t.Helper()
	t.t.Error(t.note("error", fmt.Sprintf(format, args...)))
}

func (t TracedTest) Fatal(args ...interface{}) {
	t.t.Helper()
	t.t.Fatal(t.fatal(fmt.Sprintln(args...)))
}

func (t TracedTest) Fatalf(format string, args ...interface{}) {
	t.t.Helper()
	t.t.Fatal(t.fatal(fmt.Sprintf(format, args...)))
}
