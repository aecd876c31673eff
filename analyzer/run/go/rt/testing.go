// Records when tests and subtests begin and end, with their verdicts and failure messages.

package rt

import (
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	_ "unsafe" // For go:linkname.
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
	cause     string        // The kind of that failure, if it is one of ours.
	details   []interface{} // More fields about that cause.
	site      *Site         // Of the first failure, or else of the function.
	scope     *Scope
	task      *G
	ended     bool
}

// TestTask is the goroutine of a test or subtest.
type TestTask struct {
	t        TB
	g        *G
	topLevel bool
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
	skipUnlessSelected(t)
	task := &TestTask{t: t}
	t.Cleanup(task.cleanUp)

	if isSimulated && !strings.Contains(name, "/") {
		reseedForTest(name, position)
		nameSimulatedTest(t)
	}

	rec.Lock()
	defer rec.Unlock()
	parent := creator()
	g := newTask(&Site{Src: site.Src, Name: name}, parent)
	g.parentTest = parent
	task.g, task.topLevel = g, g.test == nil
	if task.topLevel {
		g.enterTest(site, name)
	}
	if parent != nil {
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

func reseedForTest(name string, position int) {
	simulatedTestStart = nanotime()
	beginSimulatedTest(hashString(name)+uint64(runsOfTest.get(hashString(name))), position)
}

// enterTest makes g the task of a new run of a top-level test. It is called with the recorder's lock.
func (g *G) enterTest(site *Site, name string) {
	forgetChoices()
	id, run := name, runsOfTest.get(hashString(name))+1
	runsOfTest.put(hashString(name), run)
	if run > 1 {
		id += "#" + strconv.Itoa(run)
	}
	g.Scope = NewScope(id, nil, nil, 0)
	g.test = &TestRun{name: name, site: site, scope: g.Scope, task: g}
	testScopes[simulatedTest()] = g.Scope
	if isSimulated && plan != nil && !strings.Contains(name, "/") {
		plan.choosePhase(g.Scope)
	}
}

func onTestGoroutine() bool {
	stack := callStack()
	if len(stack) < 2 {
		return false
	}
	entry := stack[len(stack)-2].Function
	return entry == "testing.tRunner" || entry == "testing.fRunner"
}

// Return is deferred by the test function.
func (task *TestTask) Return() {
	if task == nil {
		return
	}
	if site := panicSite(); site != nil {
		panic(task.g.crash(site, recover()))
	}
	rec.Lock()
	defer rec.Unlock()
	task.g.hasReturned = true
	task.g.joinNextSubtest()
}

// joinNextSubtest records that a test which has returned waits for one of its parallel subtests, if any is left.
// It is called with the recorder's lock.
func (g *G) joinNextSubtest() {
	if !g.hasReturned || g.joining != nil {
		return
	}
	for _, child := range testTasks {
		if child.parentTest == g {
			g.recordWait(child.site, taskJoin, child.ID)
			g.joining = child
			return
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
	} else if task.topLevel {
		recordChoices() // Its deferred calls have run since.
	}
	g.detach()
	testTasks = without(testTasks, g)
	if parent := g.parentTest; parent != nil && parent.joining == g {
		parent.record(g.site, taskJoined, g.ID)
		parent.joinNextSubtest()
	}
}

func (g *G) endTest(verdict string) {
	run, scope := g.test, g.Scope
	run.ended, g.Scope = true, run.scope
	var why interface{}
	if verdict == "fail" && run.why != "" {
		why = run.why
	}
	if verdict == "fail" && slowedBy() > noticeableSlowdown {
		g.emit(run.site, "log", run.slowdownFields()...)
	}
	if isLean {
		run.recordLongWaits()
	}
	recordChoices()
	if verdict == "pass" {
		recordIfSequential(run.name)
	}
	u := ordinaryEvent
	if verdict == "fail" {
		u = failureEvent
	}
	fields := []interface{}{"name", run.name, "verdict", verdict, "why", why}
	if run.cause != "" {
		fields = append(fields, "cause", run.cause)
		fields = append(fields, run.details...)
	}
	g.emitUrgent(u, run.site, "test.end", fields...)
	g.Scope = scope
}

// noticeableSlowdown is more than the noise of a real machine.
const noticeableSlowdown = 100e6

func (run *TestRun) slowdownFields() []interface{} {
	text := run.name + " was so busy that the simulation slowed it down; if it failed by a timeout, run it without --simulate"
	return []interface{}{"msg", text, "topic", "coverage", "level", "warn", "slowed", slowedBy()}
}

// noteTimeout is called in a simulation, on behalf of the latest test, before -timeout ends the process.
func noteTimeout() {
	for _, g := range testTasks {
		if run := g.test; run.task == g && run.scope == testScopes[simulatedTest()] && slowedBy() > noticeableSlowdown {
			visitor{nil, run.scope}.note(run.site, "log", run.slowdownFields()...)
		}
	}
}

// The kinds of failure that the analyzer decides by, in detect/src/recorded.rs.
const (
	causeOther              = ""
	causeExit               = "exit"
	causeErasedSnapshot     = "erased-snapshot"
	causeTornWrite          = "torn-write"
	causeSnapshotOrder      = "snapshot-order"
	causeWrongDelivery      = "wrong-delivery"
	causeWrongCommand       = "wrong-command"
	causeWrongResult        = "wrong-result"
	causeFailsWithoutFaults = "fails-without-faults"
	causeNodesDisagree      = "nodes-disagree"
	causeUnreadWrite        = "unread-write"
	causeNoLeader           = "no-leader"
	causeNoAgreement        = "no-agreement"
	causeNoProgress         = "no-progress"
	causeNoRestart          = "no-restart"
	causeNodeBehind         = "node-behind"
	causeRemovedGroup       = "removed-group"
	causeProcessEnded       = "process-ended"
	causeWrongConfig        = "wrong-config"
	causeLivelock           = "livelock"
	causeHang               = "hang"
)

// noteCause names the kind of the failure that g notes next, unless its test has failed before.
func (g *G) noteCause(cause string) {
	if g.test != nil && g.test.why == "" {
		g.test.cause = cause
	}
}

// noteDetails gives more fields to the failure that the current test notes next, unless it has failed before.
func noteDetails(fields ...interface{}) {
	g := Current()
	rec.Lock()
	defer rec.Unlock()
	if g.test != nil && g.test.why == "" {
		g.test.details = fields
	}
}

// failCheck reports a broken check of a driver, and ends the test in the trace.
func failCheck(t TB, cause string, site *Site, why string) {
	g := Current()
	rec.Lock()
	g.noteCause(cause)
	rec.Unlock()
	TracedTest{site, t}.Error(why)
	rec.Lock()
	defer rec.Unlock()
	g.abortTest(site, why)
}

func (g *G) noteFailure(site *Site, why string) {
	if g.test != nil && g.test.why == "" {
		if g.test.why = why; site != nil {
			g.test.site = site
		}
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

var (
	helperCalls     table[bool] // By address.
	helperFunctions table[bool] // By the hash of the name.
)

// InHelper wraps the receiver of t.Helper, and notes the calling function.
func InHelper[T any](t T) T {
	pc := make([]uintptr, 1)
	runtime.Callers(2, pc)
	rec.Lock()
	defer rec.Unlock()
	if !helperCalls.get(uint64(pc[0])) {
		frame, _ := runtime.CallersFrames(pc).Next()
		helperCalls.put(uint64(pc[0]), true)
		helperFunctions.put(hashString(frame.Function), true)
	}
	return t
}

func isHelper(frame runtime.Frame) bool {
	// The body of a loop over an iterator is compiled as a function of its own.
	function, _, _ := strings.Cut(frame.Function, "-range")
	rec.Lock()
	defer rec.Unlock()
	return helperFunctions.get(hashString(function))
}

// messageSite returns the innermost call in the user's code outside the functions that have called t.Helper. That is
// the line that package testing prints. The site of the innermost call may be known, and the result may be nil.
func messageSite(innermost *Site) *Site {
	site, isKnown := innermost, innermost != nil
	for _, frame := range callStack() {
		if !isUserFrame(frame) || strings.Contains(frame.Function, "._psGo") {
			continue
		}
		if !isKnown {
			site = frameSite(frame)
		}
		if isKnown = false; !isHelper(frame) {
			break
		}
	}
	return site
}

// onFailure is called by the overlay of package testing for each message of Error and Fatal, and without a message for Fail.
//
//go:linkname onFailure peerscope.onFailure
var onFailure func(message string, isFatal bool)

func init() { onFailure = noteUntracedFailure }

// noteUntracedFailure records a failure that a library reports, at the user's line that led to it.
func noteUntracedFailure(message string, isFatal bool) {
	if message == "" {
		noteBareFailure()
		return
	}
	for _, frame := range callStack() {
		if strings.HasPrefix(frame.Function, "testing.") {
			continue
		} else if strings.Contains(frame.Function, ".TracedTest.") || strings.Contains(frame.Function, ".(*TracedTest).") {
			return
		}
		break
	}
	t := TracedTest{}
	if isFatal {
		t.fatal(withoutLocations(message))
	} else {
		t.note("error", withoutLocations(message))
	}
}

// noteBareFailure records a call of Fail or FailNow, unless it only follows a failure with a message.
func noteBareFailure() {
	g := Current()
	rec.Lock()
	isFirst, logged := g.test != nil && !g.test.ended && g.test.why == "", g.lastLogged
	rec.Unlock()
	if !isFirst || messageSite(nil) == nil {
		return
	}
	if logged != "" {
		logged = ", after logging: " + logged
	}
	for _, frame := range callStack() {
		if frame.Function == "testing.(*common).FailNow" {
			TracedTest{}.fatal("it called FailNow" + logged)
			return
		}
	}
	TracedTest{}.note("error", "it called Fail"+logged)
}

// withoutLocations removes the stack and the test's name from a message of testify.
func withoutLocations(message string) string {
	if strings.HasPrefix(message, "test panicked: ") {
		message, _, _ = strings.Cut(message, "\ngoroutine ")
	} else if _, report, ok := strings.Cut(message, "\n\tError: "); ok && strings.HasPrefix(message, "\n\tError Trace:") {
		report, rest, _ := strings.Cut(report, "\n\tTest: ")
		if _, rest, ok = strings.Cut(rest, "\n"); ok {
			report += "\n" + rest
		}
		message = report
	}
	return strings.TrimSpace(message)
}

func (t TracedTest) note(level, text string) string {
	g, site := Current(), messageSite(t.site)
	text = strings.TrimSuffix(text, "\n")
	if level == "error" && isInStart() {
		stopAfterDiskError(site, text)
	}
	if isSimulated && level == "error" {
		recordSizes(text)
	}
	rec.Lock()
	defer rec.Unlock()
	if level == "error" {
		g.emitUrgent(assertionEvent, site, "log", "msg", text, "level", level, "topic", "test")
		g.noteFailure(site, text)
	} else if !g.repeatsLine(text) {
		g.emit(site, "log", "msg", text, "level", level, "topic", "test")
	}
	g.lastLogged = text
	return text
}

// fatal ends a top-level test at once, so that reports show the state before its deferred cleanup.
func (t TracedTest) fatal(text string) string {
	stopAfterDiskError(t.site, text)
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
