// Names both sides of an order: the operation that was preempted, and the first that another task then performed on the
// same object. Only a preemption whose rule names its line is followed, as in a plan that has been shrunk.

package rt

import "unsafe"

// operation is what a task is about to do, or has just done if it unlocks.
type operation struct {
	call   string
	object uint64 // An address, or 0 if there is no single object. A pointer would hide leaks from the collector.

	isInDependency bool
	isInSelect     bool
	isRead         bool
	isRepeated     bool // It was reached before its arguments were evaluated, and happens only now.
}

func operationOn(object unsafe.Pointer, call string) operation {
	return operation{call: call, object: addressKey(object)}
}

// preemption is a task that is held back, and has not been overtaken yet.
type preemption struct {
	site   *Site
	caller string
	operation
}

// openPreemptions needs no lock, because a simulation runs one goroutine at a time.
var openPreemptions []*preemption

// preemptAndWatch is preempt, but has the first other use of the operation's object recorded.
func (s *Site) preemptAndWatch(rank uint64, op operation) {
	p := &preemption{s, nearestLineOutside(s.Src), op}
	// An unlock has already happened, so nothing can overtake it.
	if op.object != 0 && op.call != "Unlock" && op.call != "RUnlock" {
		openPreemptions = push(openPreemptions, p)
	}
	preempt(rank)
	openPreemptions = without(openPreemptions, p)
}

// perform is called when nothing can come between the task and its operation any more.
func (s *Site) perform(op operation) {
	s.watch(op)
	s.overtake(op)
}

// overtake records the operation if a preempted task was about to use its object.
func (s *Site) overtake(op operation) {
	for i := 0; i < len(openPreemptions) && s != nil; {
		p := openPreemptions[i]
		if p.object != op.object {
			i++
			continue
		}
		openPreemptions = removeAt(openPreemptions, i)
		caller, otherCaller := s.testCaller(), ""
		if s.Src == p.site.Src {
			// The line of a shared helper says nothing about either side.
			caller, otherCaller = optional(nearestLineOutside(s.Src)), p.caller
		}
		currentVisitor().note(s, "log", "level", "trace", "topic", "overtake", "call", op.call, "caller", caller,
			"preempted", p.site.Src, "preempted_call", p.call, "preempted_caller", optional(otherCaller))
	}
}

// testCaller returns the innermost line of test code on the stack, or nil if there is none or it is the site's own.
func (s *Site) testCaller() interface{} {
	if line := innermostTestLine(); line != s.Src {
		return optional(line)
	}
	return nil
}

// operandAddress returns the address in a pointer, a function or an interface.
func operandAddress[T any](operand T) uint64 {
	const word = unsafe.Sizeof(uint64(0))
	if size := unsafe.Sizeof(operand); size == word || size == 2*word {
		return *(*uint64)(unsafe.Add(unsafe.Pointer(&operand), size-word))
	}
	return 0
}
