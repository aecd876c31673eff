// Identifies the running goroutine, and records when goroutines start, end and panic. The trace calls a goroutine a
// task.

package rt

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"unsafe"
)

// getg returns the address of the running goroutine's descriptor, which Go reuses after it exits.
func getg() uint64

//go:linkname profilerLabel runtime/pprof.runtime_getProfLabel
func profilerLabel() unsafe.Pointer

//go:linkname setProfilerLabel runtime/pprof.runtime_setProfLabel
func setProfilerLabel(unsafe.Pointer)

// G is a goroutine. Its profiler label points here.
type G struct {
	_     [4]uintptr // The profiler reads this as an empty label set.
	ID    uint64
	Scope *Scope
	Lab   interface{}

	selection  *Selection // The select that it is executing.
	descriptor uint64
	adopted    bool // Uninstrumented code started it, so its end is not seen.
	site       *Site
	test       *TestRun
	daemon     *daemon
	joining    *G
	parentTest *G    // Of a test or subtest.
	last       stamp // Its latest event in the trace.
	stack      lastStack
	lastSocket interface{} // The simulated socket that it or its parent has last accepted or read.
	loop       loopState
	busy       busyLoop
	lastShared uint64     // The object of its latest operation that is not recorded.
	changedAt  int        // Its position in changedTasks plus one, or 0.
	wakeAt     uint64     // When a sleep or a timer ends its wait, or 0.
	lastLogged string     // Its latest message to package testing.
	deferredAt *Site      // The defer statement whose debug function it is running.
	line       *slogLine  // The line of log/slog whose handlers it is running.
	debug      *DebugCall // The innermost debug function that it is running.
	resumedAt  uint64     // When it went on after an injection that outlasted the tests, or 0.

	unfinishedPrint string // What it has printed since its latest line end.

	isProven, isDaemon bool // It is known to be blocked forever; it may wait forever.
	isRequested        bool // It or its parent has got a request from a scenario's client, and has not synchronized since.
	waitsOnPurpose     bool // It is in `select {}`.
	hasReturned        bool // Its test function has returned, so it only waits for parallel subtests.
	*taskState
}

// taskState is the part of a task that a later goroutine reuses.
type taskState struct {
	waits     []pin
	holds     []lockHold
	firstWait [1]pin // The initial storage of waits and holds, which saves cache misses.
	firstHold [1]lockHold
	slot      taskSlot
	first     stamp
	omittedAt *Site // In a lean run: where its latest event was left out.
	condition conditionWait
	op        singleOp

	spareSelection *Selection
}

// Hooks for the lab support. They run without the recorder's lock.
var (
	beforeRelease func(g *G, site *Site, lock unsafe.Pointer)
	beforeSend    func(g *G, site *Site, value interface{})
	onSpawn       func(parent, child *G)
	onTestEnd     func(g *G)
)

var (
	tasksByDescriptor table[*G]
	tasksByLabel      table[*G] // The live tasks that a census has seen. The others are in changedTasks.
	taskCache         [1 << 10]*G
	taskCount         uint64
	spareStates       []*taskState
	trackedTasks      int // Live and not adopted.

	processScope = &Scope{Test: daemonTest}
	adoptedSite  = &Site{Name: "goroutine of uninstrumented code"}

	taskSpawn   = newKind("task.spawn", "child").withName()
	taskBegin   = newKind("task.begin").withName()
	daemonBegin = taskBegin.with("daemon", true)
	taskEnd     = newKind("task.end").with("how", "ok")

	mainTask = newTask(&Site{Name: "main"}, nil).attach()

	sourceRoot, workingDir string
)

// SetRoot gives the prefix of the user's files, and the directory that sites are relative to. It has a result
// so that it can initialize a variable.
func SetRoot(root, base string) bool {
	sourceRoot, workingDir = root, base
	return true
}

func addressKey(p unsafe.Pointer) uint64 { return uint64(uintptr(p)) }

func cachedTask(descriptor uint64) **G { return &taskCache[spread(descriptor)%uint64(len(taskCache))] }

// Current returns the running goroutine.
func Current() *G {
	descriptor, label := getg(), profilerLabel()
	if g := *cachedTask(descriptor); g != nil && unsafe.Pointer(g) == label && g.descriptor == descriptor {
		return g
	}
	rec.Lock()
	defer rec.Unlock()
	g := knownTask()
	if g == nil {
		g = newTask(adoptedSite, creator()).attach()
		g.adopted = true
		trackedTasks--
	}
	*cachedTask(descriptor) = g
	return g
}

func knownTask() *G {
	if g := tasksByDescriptor.get(getg()); g != nil && (!g.adopted || unsafe.Pointer(g) == profilerLabel()) {
		return g
	}
	return nil
}

// creator returns the live task whose label a new goroutine has inherited, if any.
func creator() *G {
	label := profilerLabel()
	if g := tasksByLabel.get(addressKey(label)); g != nil || label == nil {
		return g
	}
	for _, g := range changedTasks {
		if unsafe.Pointer(g) == label {
			return g
		}
	}
	return nil
}

func newTask(site *Site, parent *G) *G {
	taskCount++
	g := &G{ID: taskCount, Scope: processScope, site: site}
	if parent != nil {
		g.Scope, g.test, g.daemon, g.lastSocket = parent.Scope, parent.test, parent.daemon, parent.lastSocket
		g.isRequested = parent.isRequested
	} else if d := runningNode(); d != nil {
		g.Scope, g.test, g.daemon = d.scope, d.test, d
	}
	return g
}

// attach makes g the task of the running goroutine.
func (g *G) attach() *G {
	g.descriptor = getg()
	if exited := tasksByDescriptor.get(g.descriptor); exited != nil {
		exited.detach()
	}
	tasksByDescriptor.put(g.descriptor, g)
	if g.taskState = pop(&spareStates); g.taskState == nil {
		g.taskState = &taskState{}
		g.waits, g.holds = g.firstWait[:0], g.firstHold[:0]
	}
	trackedTasks++
	*cachedTask(g.descriptor) = g
	setProfilerLabel(unsafe.Pointer(g))
	g.first = g.record(g.site, taskBegin).stamp
	return g
}

func (g *G) detach() {
	// The line of the return is unknown. A lock that is still held is the best place to look.
	site := g.site
	if len(g.holds) > 0 {
		site = g.holds[0].site
	}
	g.record(site, taskEnd)
	tasksByDescriptor.put(g.descriptor, nil)
	if !g.adopted {
		trackedTasks--
	}
	*cachedTask(g.descriptor) = nil
	g.descriptor = 0
	g.leaveCensus()
}

// Go records a go statement. The new goroutine must call Run on the result.
func Go(site *Site) *G {
	step()
	parent := Current()
	rec.Lock()
	child := newTask(site, parent)
	rec.Unlock()
	if onSpawn != nil {
		onSpawn(parent, child)
	}
	rec.Lock()
	parent.record(site, taskSpawn, child.ID)
	unstartedTasks++
	rec.Unlock()
	return child
}

// Identity returns its argument. Unlike parentheses, it allows a trailing comma.
func Identity[T any](value T) T { return value }

// Run runs the body of a new goroutine. Go adjusts every frame each time that it doubles a stack, and
// recording makes stacks deeper, so Run grows the stack once, while it is almost empty.
func (g *G) Run(body func()) {
	if reserve := g.stackReserver(); reserve != nil {
		reserve(false)
	}
	g.run(body)
}

func (g *G) start() {
	rec.Lock()
	g.attach()
	unstartedTasks--
	rec.Unlock()
}

func (g *G) run(body func()) {
	g.start()
	returned := false
	defer g.finish(&returned)
	g.site.pause(atStart, operation{})
	body()
	returned = true
}

func (g *G) finish(returned *bool) {
	if !*returned {
		if site := panicSite(); site != nil && g.isTooLateToCrash() {
			g.noteLatePanic(site, recover())
		} else if site != nil {
			panic(g.crash(site, recover()))
		}
	}
	if *returned {
		// A test that counts goroutines depends on when this one ends.
		end := operation{call: "return", object: goroutinesObject}
		if hasCountedGoroutines {
			g.site.offerTurn(beforeSync, end)
		}
		g.site.watch(end)
	}
	rec.Lock()
	g.site.stackSize = stackSize()
	g.detach()
	if len(g.holds) == 0 && g.condition.cond == nil {
		spareStates, g.taskState = push(spareStates, g.taskState), nil
	}
	rec.Unlock()
}

const (
	maxReservingTasks = 1000 // Bounds the memory that is reserved but never used.
	stackProbeRate    = 32   // One goroutine in this many reserves nothing, so that an estimate can fall.
)

// stackSize reads the bounds at the start of the running goroutine's descriptor, where cgo expects them too.
func stackSize() uintptr {
	descriptor := getg()
	bounds := *(**[2]uintptr)(unsafe.Pointer(&descriptor))
	return bounds[1] - bounds[0]
}

// stackReserver returns a function whose call grows the stack to the size that the previous goroutine
// of the same go statement ended with, up to 16 KiB. It returns nil if the stack should stay as it is.
func (g *G) stackReserver() func(use bool) {
	switch size := g.site.stackSize; {
	case size <= stackSize() || trackedTasks > maxReservingTasks || spread(g.ID)%stackProbeRate == 0:
		return nil
	case size <= 4<<10:
		return frame2K
	case size <= 8<<10:
		return frame4K
	}
	return frame8K
}

// These functions only have large frames. They are called with false, which leaves the memory untouched.

func frame2K(use bool) {
	if use {
		keepBuffer(make([]byte, 2<<10))
	}
}

func frame4K(use bool) {
	if use {
		keepBuffer(make([]byte, 4<<10))
	}
}

func frame8K(use bool) {
	if use {
		keepBuffer(make([]byte, 8<<10))
	}
}

//go:noinline
func keepBuffer([]byte) {}

// callStack returns the frames above its caller's caller.
func callStack() (stack []runtime.Frame) {
	var pcs [64]uintptr
	frames := runtime.CallersFrames(pcs[:runtime.Callers(3, pcs[:])])
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		stack = append(stack, frame)
	}
	return stack
}

func frameSite(frame runtime.Frame) *Site {
	if relative, err := filepath.Rel(workingDir, frame.File); err == nil {
		frame.File = relative
	}
	src := frame.File + ":" + strconv.Itoa(frame.Line)
	return At(hashString(src), src, "")
}

// panicSite returns the innermost line of the user's code in the panic that is running deferred
// calls, or nil after a return or runtime.Goexit.
func panicSite() (site *Site) {
	if !mayBePanicking() {
		return nil
	}
	for _, frame := range callStack() {
		switch {
		case site == nil && frame.Function == "runtime.Goexit":
			return nil
		case frame.Function == "runtime.gopanic":
			site = &unknownSite
		case site != nil && isUserFrame(frame):
			return frameSite(frame)
		}
	}
	return site
}

// firstPanicSite is like panicSite. If a deferred call has panicked too, it returns the line of the earlier panic.
func firstPanicSite() (site *Site) {
	isBelowPanic := false
	for _, frame := range callStack() {
		if frame.Function == "runtime.gopanic" {
			isBelowPanic = true
		} else if isBelowPanic && isUserFrame(frame) {
			site, isBelowPanic = frameSite(frame), false
		}
	}
	return site
}

func isUserFrame(frame runtime.Frame) bool {
	return strings.HasPrefix(frame.File, sourceRoot) && !strings.HasPrefix(frame.File, sourceRoot+"vendor/") &&
		!strings.HasPrefix(frame.Function, "peerscope.local/")
}

type crashCaller struct {
	site     *Site
	function string
}

// crashCallers returns the user's frames above the one that panicked or exited, innermost first.
func crashCallers() (callers []crashCaller) {
	const most = 8
	innermost := true
	for _, frame := range callStack() {
		switch {
		case frame.Function == "runtime.gopanic":
			callers, innermost = nil, true
		case !isUserFrame(frame) || !innermost && strings.Contains(frame.Function, "._psGo"):
		case innermost:
			innermost = false
		case len(callers) < most:
			callers = append(callers, crashCaller{frameSite(frame), frame.Function[strings.LastIndex(frame.Function, "/")+1:]})
		}
	}
	return callers
}

// recordCrash ends g and its test. The status is that of an exit, or nil for a panic.
func (g *G) recordCrash(site *Site, message string, status interface{}) {
	callers := crashCallers()
	rec.Lock()
	defer rec.Unlock()
	defer rec.file.restore(rec.file.raise(failureEvent))
	fields := []interface{}{"msg", "panicked: {message}", "args", Fields{"message", message}, "level", "error", "topic", "panic"}
	if status != nil {
		fields[1] = "exited: {message}"
		fields = append(fields, "status", status)
	}
	g.emit(site, "log", fields...)
	for _, caller := range callers {
		g.emit(caller.site, "log", "msg", "called from "+caller.function, "level", "error", "topic", "stack")
	}
	g.abortTest(site, message)
	g.emit(site, "task.end", "how", "panic: "+message)
}

// crash records a panic that ends the process, and returns its value.
func (g *G) crash(site *Site, value interface{}) interface{} {
	message := fmt.Sprint(value)
	if first := firstPanicSite(); first != nil && first.Src != site.Src {
		// Go offers only the value of the last panic.
		site, message = first, "a deferred call then panicked again, at "+site.Src+": "+message
	}
	stopAfterDiskError(site, "panic: "+message)
	if g.daemon != nil {
		defer g.daemon.crash(message)
	}
	g.recordCrash(site, message, nil)
	if g.daemon == nil {
		rec.Lock()
		defer rec.Unlock()
		endProcess("panic")
	}
	return value
}

func endProcess(how string) {
	if runsOfTest.size > 0 {
		recordChoices() // TestMain may have continued after the tests.
	}
	mainTask.emitUrgent(exitEvent, nil, "process.end", "how", how)
	rec.events.seal()
	rec.open = false
}

func recordExit(site *Site, code int, cause, why string) {
	g := Current()
	if isSettling {
		runtime.Goexit() // An untraced process would have exited by now.
	}
	// A handler of log/slog may exit before its line is printed.
	for line := g.line; line != nil; line = line.outer {
		line.record()
	}
	stopAfterDiskError(site, why)
	if code > 0 && g.Scope.Peer != nil {
		g.recordCrash(site, why, code)
	}
	if g.daemon != nil {
		g.daemon.exit(code)
	}
	rec.Lock()
	defer rec.Unlock()
	g.noteCause(cause)
	g.abortTest(site, why)
	endProcess("exit " + strconv.Itoa(code))
}

// Exit replaces os.Exit.
func (s *Site) Exit(code int) {
	recordExit(s, code, causeExit, "the process called os.Exit("+strconv.Itoa(code)+")")
	os.Exit(code)
}

// onExit is called by the overlay of package testing, whichever code ends the process.
//
//go:linkname onExit peerscope.onExit
var onExit func(isSuccess bool)

func init() { onExit = noteUntracedExit }

func noteUntracedExit(isSuccess bool) {
	if !rec.open {
		return
	}
	g, how := Current(), "exit with a status other than 0"
	if isSuccess {
		how = "exit 0"
	}
	if g == mainTask && !haveTestsRun && runsOfTest.size > 0 {
		settle()
	}
	site := messageSite(nil)
	rec.Lock()
	defer rec.Unlock()
	g.abortTest(site, "a dependency called os.Exit")
	endProcess(how)
}

var (
	exitStatus   int
	haveTestsRun bool
)

// TestsRan wraps testing.M.Run, whose result is the exit status if TestMain returns.
func TestsRan(code int) int {
	exitStatus, haveTestsRun = code, true
	settle()
	return code
}

// Main is deferred by main and TestMain. It does nothing if the program has called them itself.
func Main() {
	mains := 0
	for _, frame := range callStack() {
		if frame.Function == "main.main" {
			mains++
		} else if frame.Function == "runtime.Goexit" {
			return
		}
	}
	if mains > 1 || Current() != mainTask {
		return
	}
	if site := panicSite(); site != nil {
		panic(mainTask.crash(site, recover()))
	}
	recordExit(nil, exitStatus, causeOther, "")
}
