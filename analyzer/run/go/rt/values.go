// The log of a detailed replay: each statement that runs, and the values that it reads and writes.
// analyzer/replay/DESIGN.md describes the records. Only simulated programs have this, so one goroutine runs at a time.

package rt

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"unsafe"
)

const (
	// "PATH EVENTS[,FIRST,LAST]...". The files are PATH.PID.records and PATH.PID.types. Recording ends after that
	// many events, and leaves out the functions in those ranges of statements.
	valuesEnv     = "PEERSCOPE_VALUES"
	valuesVersion = 1
	// The log is a ring of this many records, after one with their count, the version, and whether any is concealed.
	valueWindow = 2 << 20
	// Their numbers have 32 bits.
	maxRecords = 1<<32 - 2
)

// The kinds of records.
const (
	enterRecord = iota + 1
	leaveRecord
	stepRecord
	readRecord
	writeRecord
	readEntryRecord
	writeEntryRecord
)

// valueRecord has the kind, the statement or operand, and the count of events; the previous record of the frame, and
// the step; then either a value or the details of a step. Records are numbered from 1.
type valueRecord [6]uint64

type valueLog struct {
	records  []valueRecord
	maxEvent uint64
	leftOut  []uint64
	types    int // The descriptor of the file that describes them.
	stacks   table[*valueStack]
	current  *valueStack
	changes  uint64 // The count of assignments.
}

var values = openValues(os.Getenv(valuesEnv))

func openValues(setting string) *valueLog {
	words := strings.Split(setting, " ")
	if len(words) < 2 {
		return nil
	}
	l, path := &valueLog{}, strings.Join(words[:len(words)-1], " ")+"."+strconv.Itoa(os.Getpid())
	for _, word := range strings.Split(words[len(words)-1], ",") {
		number, _ := strconv.ParseUint(word, 10, 32)
		l.leftOut = append(l.leftOut, number)
	}
	l.maxEvent, l.leftOut = l.leftOut[0], l.leftOut[1:]
	mapped, err := mapNewFile(path+".records", (valueWindow+1)*int(unsafe.Sizeof(valueRecord{})))
	if err == nil {
		l.types, err = syscall.Open(path+".types", syscall.O_RDWR|syscall.O_CREAT|syscall.O_CLOEXEC|syscall.O_TRUNC, 0o600)
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "peerscope: cannot record values to %s: %v\n", path, err)
		return nil
	}
	l.records = unsafe.Slice((*valueRecord)(unsafe.Pointer(&mapped[0])), valueWindow+1)
	l.records[0][1] = valuesVersion
	openTexts(path + ".texts")
	return l
}

// valueStack has the frames of one goroutine.
type valueStack struct {
	descriptor uint64
	top        *Frame
	unused     *Frame // Ended calls, linked by their callers. Nothing collects garbage during a replay.
	spin       spin
}

// Frame is one call of an instrumented function.
type Frame struct {
	stack             *valueStack
	caller            *Frame
	first, last, step uint64
	entry, skipped    uint32 // Its first statement, and its last one if a spin kept that out of the log.
	isLeftOut         bool
	pending           []pendingWrite
	maps              []uint64       // Those whose keys are being evaluated.
	assignedKey       unsafe.Pointer // A copy of the key that the statement has written last.
	finish            func()         // Records what the statement has done to a map.
}

// pendingWrite is recorded once its statement has ended, when the new value is there.
type pendingWrite struct {
	operand  uint32
	address  unsafe.Pointer
	of       *valueType
	byCall   bool
	ifDiffer bool // The call may only read it.
	before   uint64
}

func (l *valueLog) stack() *valueStack {
	if descriptor := getg(); l.current == nil || l.current.descriptor != descriptor {
		if l.current = l.stacks.get(descriptor); l.current == nil {
			l.current = &valueStack{descriptor: descriptor}
			l.stacks.put(descriptor, l.current)
		}
	}
	return l.current
}

// topFrame is nil if nothing is recorded.
func topFrame() *Frame {
	if values == nil {
		return nil
	}
	if top := values.stack().top; top != nil && !top.isLeftOut && !top.stack.spin.isSkipping {
		return top
	}
	return nil
}

func (f *Frame) add(kind uint64, id uint32, a, b, c, d uint64) uint64 {
	count := &values.records[0][0]
	if f.isLeftOut || *count >= maxRecords || writtenEvents > values.maxEvent {
		return f.last
	}
	number := *count + 1
	if kind == enterRecord || kind == stepRecord {
		f.step = number
	}
	values.records[1+*count%valueWindow] = valueRecord{kind<<60 | uint64(id)<<32 | writtenEvents, f.last<<32 | f.step, a, b, c, d}
	*count, f.last = number, number
	return number
}

func (f *Frame) addStep(kind uint64, statement uint32) uint64 {
	var caller, rounds uint64
	if kind == enterRecord {
		f.first = values.records[0][0] + 1
	} else if s := &f.stack.spin; statement == s.round {
		rounds, s.skipped = s.skipped, 0
	}
	if f.caller != nil {
		caller = f.caller.step
	}
	when := currentMoment()
	return f.add(kind, statement, caller<<32|f.first, uint64(when.task), when.ts, when.context<<32|rounds&(1<<32-1))
}

func (f *Frame) addValue(kind uint64, operand uint32, address uint64, at unsafe.Pointer, of *valueType) {
	shown, number, text := of.summarize(at)
	f.stack.spin.digest = mix(f.stack.spin.digest, number)
	f.add(kind, operand, uint64(of.id)<<48|address, number, text[0], text[1]&(1<<48-1)|uint64(shown.id)<<48)
}

// flush records the pending writes; with byCall, only those of calls.
func (f *Frame) flush(byCall bool) {
	kept := f.pending[:0]
	for _, w := range f.pending {
		if byCall && !w.byCall {
			kept = push(kept, w)
		} else if !w.ifDiffer || w.before != hashBytes(w.address, w.of.size) {
			values.changes++
			f.addValue(writeRecord, w.operand, addressKey(w.address), w.address, w.of)
		}
	}
	f.pending = kept
}

// Enter begins a call, whose first step defines its parameters. The caller defers Leave.
func Enter(statement uint32) *Frame {
	stepCounts.add(statement, 1)
	if values == nil {
		return nil
	}
	stack := values.stack()
	isSkipped, f := stack.skips(statement), stack.unused
	if f == nil {
		f = &Frame{}
	}
	stack.unused = f.caller
	*f = Frame{stack: stack, caller: stack.top, entry: statement, pending: f.pending[:0], maps: f.maps[:0]}
	stack.top = f
	for i := 1; i < len(values.leftOut); i += 2 {
		f.isLeftOut = f.isLeftOut || values.leftOut[i-1] <= uint64(statement) && uint64(statement) <= values.leftOut[i]
	}
	if !isSkipped {
		f.addStep(enterRecord, statement)
	}
	return f
}

// Leave ends a call.
func (f *Frame) Leave() {
	if f == nil {
		return
	}
	stack := f.stack
	if stack.spin.frame == f {
		stack.resume()
		stack.spin.frame = nil
	}
	if f.first != 0 {
		f.flush(false)
		f.add(leaveRecord, 0, 0, 0, 0, 0)
	}
	stack.top, f.caller, stack.unused = f.caller, stack.unused, f
}

// Statement begins a step. It returns true, so that it fits into a condition.
func Statement(statement uint32) bool {
	stepCounts.add(statement, 1)
	if values == nil {
		return true
	}
	switch f := values.stack().top; {
	case f == nil || f.isLeftOut:
	case f.stack.skips(statement):
		f.skipped = statement
	default:
		if s := &f.stack.spin; s.frame == f && statement < s.round {
			s.frame = nil // The loop has ended, and the one around it goes on.
		}
		f.flush(false)
		f.maps = f.maps[:0]
		f.assignedKey = nil
		f.finish = nil
		f.addStep(stepRecord, statement)
	}
	return true
}

// escaped makes variables live on the heap, where their addresses do not change.
var escaped unsafe.Pointer

func access[T any](kind uint64, operand uint32, p *T) {
	if f := topFrame(); f != nil && p != nil {
		escaped = unsafe.Pointer(p)
		f.addValue(kind, operand, addressKey(escaped), escaped, typeOf(p))
	}
}

// Read records the value of a variable, field or element.
func Read[T any](operand uint32, p *T) *T {
	access(readRecord, operand, p)
	return p
}

// Created records the initial value of an object.
func Created[T any](operand uint32, p *T) *T {
	access(writeRecord, operand, p)
	return p
}

// Define records the initial value of a variable. It returns true, so that it fits into a condition.
func Define[T any](operand uint32, p *T) bool { return Created(operand, p) != nil }

func postpone[T any](operand uint32, p *T, byCall, ifDiffer bool) *T {
	if f := topFrame(); f != nil && p != nil {
		w := pendingWrite{operand: operand, address: unsafe.Pointer(p), of: typeOf(p), byCall: byCall, ifDiffer: ifDiffer}
		if ifDiffer {
			w.before = hashBytes(w.address, w.of.size)
		}
		f.pending = push(f.pending, w)
	}
	return p
}

// Write precedes an assignment.
func Write[T any](operand uint32, p *T) *T { return postpone(operand, p, false, false) }

// Filled precedes a call of uninstrumented code that stores a result at p.
func Filled[T any](operand uint32, p *T) *T { return postpone(operand, p, true, false) }

// Lent precedes a call of uninstrumented code that may change *p.
func Lent[T any](operand uint32, p *T) *T { return postpone(operand, p, true, true) }

// Evaluated records a value that has no address.
func Evaluated[T any](operand uint32, value T) T {
	if f := topFrame(); f != nil {
		f.flush(true)
		f.addValue(readRecord, operand, 0, unsafe.Pointer(&value), typeOf((*T)(nil)))
	}
	return value
}

// Branch records a condition.
func Branch[T ~bool](operand uint32, value T) bool { return Evaluated(operand, bool(value)) }

// Indexed notes the map whose key is evaluated next.
func Indexed[T any](m T) T {
	if f := topFrame(); f != nil {
		f.maps = push(f.maps, addressOfMap(m))
	}
	return m
}

// Keyed records the key of a map's entry, which the statement reads, or writes if isWrite.
func Keyed[T any](operand uint32, isWrite bool, key T) T {
	if f := topFrame(); f != nil {
		kind := uint64(readEntryRecord)
		if isWrite {
			kind = writeEntryRecord
			copied := key
			f.assignedKey = unsafe.Pointer(&copied)
		}
		addKey(f, kind, operand, pop(&f.maps), key)
	}
	return key
}

// After returns value. It lets definitions be recorded before the tag of a switch.
func After[T any](_ bool, value T) T { return value }
