//go:build simulation

// Receives the arrivals that happen inside the standard library, from the hooks that package simulate adds to it.

package rt

import (
	"reflect"
	"runtime"
	"strconv"
	"strings"
	"unsafe"
)

func init() { installHooks() }

// installHooks sets those that the plan needs.
func installHooks() {
	if plan == nil {
		return
	}
	if len(plan.pauses)+len(plan.choices) > 0 {
		runtime.PeerscopeHooks.Clock = onClock
	}
	if len(plan.choices) > 0 {
		runtime.PeerscopeHooks.Choose, runtime.PeerscopeHooks.Gave = onChoice, onResult
	}
	if plan.firstChoice(fileOrder) != nil {
		runtime.PeerscopeHooks.File = onFile
	}
	if plan.watch != nil {
		runtime.PeerscopeHooks.Timer, runtime.PeerscopeHooks.Observe = onTimer, onObserved
	}
	if plan.watch != nil || len(plan.rules)+len(plan.pauses) > 0 {
		runtime.PeerscopeHooks.Watch = onWatched
	}
	// This precedes the program's initialization, which may read the clock too.
	if r := plan.firstChoice(clockPhase); r != nil && r.salt/midnightSalt == 1 {
		runtime.PeerscopeBeginBeforeMidnight(int64(r.salt % 1e9))
	}
}

// removeHooks undoes installHooks, before another plan is read.
func removeHooks() {
	hooks := &runtime.PeerscopeHooks
	hooks.Clock = nil
	hooks.Choose = nil
	hooks.Gave = nil
	hooks.File = nil
	hooks.Timer = nil
	hooks.Observe = nil
	hooks.Watch = nil
}

var hasUsedFile bool

// onFile makes an operation on these paths a point, and lets it take time.
func onFile(isWrite bool, paths []string) {
	const nanos = 20_000
	site, function := programCaller()
	if site == nil || knownTask() == nil {
		return
	}
	if !hasUsedFile {
		hasUsedFile = true
		choice{rule: plan.firstChoice(fileOrder), by: currentVisitor(), site: site, nth: 1, call: function}.record("")
	}
	op := operation{call: function, object: hashString(paths[0]), isRead: !isWrite}
	runtime.PeerscopeWork(nanos)
	site.approach(beforeSync, op)
	point := site.reachWatched(op)
	for _, path := range paths {
		op.object = hashString(path)
		site.recordWatched(point, op)
	}
}

// onWatched makes an operation a point. It takes no step, so only a pause or a preemption lets another goroutine in.
func onWatched(isWrite bool, object string) func() {
	site, function := programCaller()
	op := operation{call: function, object: hashString(object), isRead: !isWrite}
	if site != nil && knownTask() != nil && !isLab {
		hasCountedGoroutines = hasCountedGoroutines || op.object == goroutinesObject
		site.interrupt(beforeSync, atPoint)
		site.offerTurn(beforeSync, op)
	}
	return watchedCall{site, site.reachWatched(op), op}.end
}

type watchedCall struct {
	site  *Site
	point uint64
	op    operation
}

func (c watchedCall) end() { c.site.recordWatched(c.point, c.op) }

func onObserved(call string, isWrite bool, object unsafe.Pointer) {
	site, function := programCaller()
	// A function such as context.WithCancel.func1 has no name that the user knows.
	if call == "" || !strings.HasPrefix(function, "context.") {
		call = function
	}
	op := operationOn(object, call)
	op.isRead = !isWrite
	site.watch(op)
}

// onTimer records a timer, and returns the time that the watch rule adds to the timers of its line.
func onTimer(length int64) (extra int64) {
	site, _ := programCaller()
	if site != nil && site.Src == plan.watch.at {
		extra = int64(plan.watch.duration)
	}
	if site != nil && length > 0 {
		visitor{nil, currentVisitor().scope}.note(site, "log", "level", "trace", "topic", "access", "length", uint64(length)+uint64(extra))
	}
	return extra
}

func onClock(use runtime.PeerscopeClockUse) {
	phase := &unreadPhases[simulatedTest()]
	readsPhase := use == runtime.PeerscopeReadsWall && *phase != nil
	if !readsPhase && len(plan.pauses) == 0 {
		return
	}
	site, function := programCaller()
	if site != nil && readsPhase && !hasFakeClock() {
		c := choice{rule: *phase, by: currentVisitor(), site: site, nth: 1, call: function}
		*phase = nil
		c.record("read the clock in a test that began " + milliseconds(c.rule.salt%1e9) + " before a whole second")
	}
	if use == runtime.PeerscopeWakes {
		site.interrupt(beforeSync, afterSleep)
	} else {
		site.interrupt(beforeSync, beforeClock)
		noteReading()
	}
}

// unfinished is the choice whose event waits for its result. No other goroutine runs until that is known.
var unfinished choice

func onChoice(simulated runtime.PeerscopeChoice, call string) (value uint64, isMatched bool) {
	site, function := programCaller()
	if site == nil {
		return 0, false
	}
	if unfinished.rule != nil {
		onResult(nil) // The function has rejected its draw.
	}
	kind := mapOrder
	if simulated == runtime.PeerscopeSelect {
		kind = selectOrder
	} else if simulated == runtime.PeerscopeRandomValue {
		kind, call = randomValue, function
	}
	c, isRecorded := plan.choose(kind, site, currentVisitor())
	if c.rule == nil {
		return 0, false
	}
	if isRecorded {
		c.library = libraryLine(site.Src)
	}
	switch c.call = call; {
	case !isRecorded:
	case call == "range", kind == randomValue && reportsResult(call):
		unfinished, runtime.PeerscopeAwaitsResult = c, true
	case kind == selectOrder && c.by.task != nil && c.by.task.selection != nil:
		c.by.task.selection.choice = c
	case kind == mapOrder:
		c.record("decided the order of a " + call + "'s entries")
	default:
		c.record("")
	}
	return c.value(), true
}

// reportsResult must agree with the edits of math/rand in package simulate.
func reportsResult(function string) bool {
	name, isRand := strings.CutPrefix(privateCopy(function), "rand.")
	return isRand && (strings.HasPrefix(name, "Int") || strings.HasPrefix(name, "Uint") || strings.HasPrefix(name, "Float"))
}

// onResult gets a boolean, a number, a string or nil. It calls none of the value's methods.
func onResult(result interface{}) {
	const maxKey = 60
	c, phrase := unfinished, ""
	unfinished, runtime.PeerscopeAwaitsResult = choice{}, false
	if v := reflect.ValueOf(result); v.Kind() == reflect.String && mayHoldSecrets || isRedacted(v) {
		phrase = "gave a hidden key"
	} else if v.Kind() == reflect.String && v.Len() > maxKey {
		phrase = "gave " + strconv.Quote(privateCopy(v.String()[:maxKey])) + "..."
	} else if v.Kind() == reflect.String {
		phrase = "gave " + strconv.Quote(privateCopy(v.String()))
	} else if v.IsValid() {
		phrase = "gave " + string(describe(nil, v))
	}
	if phrase != "" && c.rule.kind == mapOrder {
		phrase += " first"
	}
	c.record(phrase)
}
