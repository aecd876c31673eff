// Records the stack of each goroutine that has had no event for a while. It gives the callers of a wait in a helper, and
// the user's line for a goroutine that is blocked in a dependency.
//
// The census takes the stacks ahead of time, because a process gets no warning of SIGKILL or Ctrl-C. They come from
// return addresses alone, and so hold no values.

package rt

import (
	"math"
	"runtime"
	"sort"
	"strconv"
	"strings"
	"time"
)

const (
	firstPatience = uint64(250 * time.Millisecond)
	// A line at which long waits are normal must not fill the trace. Its patience doubles after this many records.
	recordsPerPatience = 8

	maxStacksOfLine = 8 // In one record. Reports show only the first tasks of a queue.
	maxStacks       = 64
	maxStackLines   = 8
)

var (
	stackRecords table[int] // By the shape of the event after which the stacks were taken.
	// stacksDue keeps the stacks below 2% of the time of a program with many goroutines.
	stacksDue uint64
)

// lastStack is what a task remembers of its latest stack.
type lastStack struct {
	after stamp // Its latest event at that time.
	dueAt uint64
	text  string
}

// quietTask is a task whose stack is due.
type quietTask struct {
	g         *G
	last      stamp
	isAdopted bool
	isWaiting bool   // It is in a recorded wait.
	since     uint64 // The start of that wait, or else of its silence.
}

// stack is what a report needs of a goroutine's frames.
type stack struct {
	lines     []string // In the user's code, innermost first.
	blockedIn string   // The function that the innermost of them has called, if the goroutine is blocked there.
	isTracked bool     // The recorder, package testing or the runtime has started it, and not a dependency.

	innermostPackage string // That of the first line.
}

// takeStacks is called by the census, without the recorder's lock.
func takeStacks() {
	start := now()
	if isLean || start < stacksDue {
		return
	}
	if tasks := quietTasks(); len(tasks) > 0 {
		recordStacks(tasks, stacksOf(tasks))
	}
	stacksDue = start + 50*(now()-start)
}

// quietTasks returns the tasks whose stacks are due, the longest quiet first.
func quietTasks() (tasks []quietTask) {
	at := now()
	// A simulation has no further census before its next event.
	horizon := at
	if next := nextSimulatedEvent(); next != 0 {
		horizon = uint64(next - rec.file.started)
	}
	rec.Lock()
	for _, g := range liveTasks() {
		task := quietTask{g: g, last: g.last, isAdopted: g.adopted, since: g.last.ts}
		switch {
		case g.wakeAt > at:
			continue
		case g.wakeAt != 0:
			task.since = g.wakeAt // No event ends a sleep.
		case len(g.waits) > 0:
			task.isWaiting, task.since = true, g.waits[0].ts
		}
		patience := firstPatience << (stackRecords.get(uint64(g.last.shape)) / recordsPerPatience)
		isKnown := g.stack.after == g.last && g.stack.dueAt > horizon
		if g.last.shape != 0 && !isKnown && task.since+patience <= horizon {
			tasks = push(tasks, task)
		}
	}
	rec.Unlock()
	sort.Slice(tasks, func(i, j int) bool {
		a, b := tasks[i], tasks[j]
		return a.since < b.since || a.since == b.since && a.last.task < b.last.task
	})
	return tasks
}

// recordStacks writes those of the stacks that are new. No event can hold them, because it would end a wait.
func recordStacks(tasks []quietTask, stacks []stack) {
	rec.Lock()
	defer rec.Unlock()
	var entries []interface{}
	var ofShape table[int]
	for i, task := range tasks {
		g, s, shape := task.g, stacks[i], uint64(task.last.shape)
		if g.last != task.last || ofShape.get(shape) == maxStacksOfLine || len(entries) == maxStacks {
			continue
		}
		before := g.stack
		g.stack = lastStack{after: task.last, dueAt: task.nextStackAt(), text: s.blockedIn + strings.Join(s.lines, " ")}
		isNew := before.after != g.stack.after || before.text != g.stack.text
		if entry := task.entry(s); entry != nil && isNew {
			entries = push(entries, interface{}(entry))
			ofShape.put(shape, ofShape.get(shape)+1)
		}
	}
	for _, shape := range ofShape.nodes() {
		stackRecords.put(shape.key, stackRecords.get(shape.key)+1)
	}
	if entries != nil && rec.open && !rec.file.isFull() {
		rec.meta("stacks_"+strconv.FormatUint(now(), 10), entries)
	}
}

// nextStackAt returns when to look again. Outside a recorded wait, a task can move on without an event.
func (task quietTask) nextStackAt() uint64 {
	if task.isWaiting {
		return math.MaxUint64
	}
	return now() + (now()-task.since)/8
}

// entry returns nil if the stack shows no more than the events do.
func (task quietTask) entry(s stack) Fields {
	entry := Fields{"task", task.last.task, "after", task.last.ts, "lines", s.lines}
	switch {
	case task.isWaiting && len(s.lines) > 1:
		return append(entry, "wait_since", task.since)
	case task.isWaiting:
		return nil
	case s.blockedIn != "":
		return append(entry, "blocked_in", s.blockedIn)
	case len(s.lines) > 0:
		return entry
	}
	return nil
}

// stackAt reads the frames at these return addresses, which begin with the innermost.
func (task quietTask) stackAt(addresses []uintptr) stack {
	s := readFrames(addresses, "")
	// Instrumented code records its own waits, so this is a dependency whose folder lies in the user's module.
	if !task.isWaiting && s.lines != nil && strings.HasPrefix(s.blockedIn, "runtime.") {
		return readFrames(addresses, s.innermostPackage)
	}
	return s
}

// packageOf returns the path of the package that has a function.
func packageOf(function string) string {
	start := strings.LastIndexByte(function, '/') + 1
	name, _, _ := strings.Cut(function[start:], ".")
	return function[:start] + name
}

// readFrames does not count the frames of the package `dependency` as the user's.
func readFrames(addresses []uintptr, dependency string) (s stack) {
	var inner []string // The functions below the innermost line of the user's.
	frames := runtime.CallersFrames(addresses)
	for frame, _ := frames.Next(); frame.PC != 0; frame, _ = frames.Next() {
		s.isTracked = s.isTracked || startsTask(frame.Function)
		switch {
		case strings.Contains(frame.Function, "._psGo"):
		case isUserFrame(frame) && packageOf(frame.Function) != dependency:
			if s.lines == nil {
				s.innermostPackage = packageOf(frame.Function)
			}
			s.addLine(frameSite(frame).Src)
		case s.lines == nil:
			inner = push(inner, frame.Function)
		}
	}
	if isBlockedIn(inner) {
		s.blockedIn = outermostCall(inner)
	}
	return s
}

func (s *stack) addLine(src string) {
	// The rewriter wraps some expressions in a function literal.
	isRepeated := len(s.lines) > 0 && s.lines[len(s.lines)-1] == src
	if !isRepeated && len(s.lines) < maxStackLines {
		s.lines = push(s.lines, src)
	}
}

// recorderPrefix begins the names of this package's functions. Its path depends on the kind of build.
var recorderPrefix = ownPrefix()

func ownPrefix() string {
	address, _, _, _ := runtime.Caller(0)
	return strings.TrimSuffix(runtime.FuncForPC(address).Name(), "ownPrefix")
}

func startsTask(function string) bool {
	return function == recorderPrefix+"(*G).run" || function == "testing.tRunner" || function == "runtime.main"
}

func hasAnyPrefix(text string, prefixes ...string) bool {
	for _, prefix := range prefixes {
		if strings.HasPrefix(text, prefix) {
			return true
		}
	}
	return false
}

// isBlockedIn reports whether a goroutine with these innermost functions is parked, or in a call of the system or of C.
func isBlockedIn(functions []string) bool {
	if len(functions) == 0 || !hasAnyPrefix(functions[0], "runtime.gopark", "runtime.cgocall", "syscall.") {
		return false
	}
	for _, function := range functions {
		if !hasAnyPrefix(function, "runtime.", "internal/", "sync.", "time.") {
			// The recorder itself parks a goroutine only to delay it.
			return !strings.HasPrefix(function, recorderPrefix)
		}
	}
	return true
}

// outermostCall returns the last of the functions that the program knows by name, without its directories.
func outermostCall(functions []string) string {
	for i := len(functions) - 1; i > 0; i-- {
		if !hasAnyPrefix(functions[i], "runtime.", "main.", recorderPrefix) {
			return functions[i][strings.LastIndexByte(functions[i], '/')+1:]
		}
	}
	return functions[0]
}
