// Walks through an argument of a line that the program itself does not format. Memory is read through unsafe pointers,
// because the race detector would see the reads of package reflect.

package rt

import (
	"reflect"
	"strconv"
	"time"
	"unsafe"
)

const (
	maxLineDepth = 12
	// A formatter that is not thorough gives only the length of a longer list.
	maxQuickElements = 3
)

// nesting says where in an argument a value is, which decides how package fmt shows it.
type nesting struct {
	isArgument bool
	isPrivate  bool // It is in an unexported field, so its String method is not used.
}

func (p nesting) inside() nesting { return nesting{isPrivate: p.isPrivate} }

// stringCopy is a copy of a String or Error method that only computes. See rewrite/debug_strings.go.
type stringCopy interface {
	call(f *Formatter, receiver unsafe.Pointer) string
}

type stringCopyOf[T any] func(*Formatter, T) string

func (method stringCopyOf[T]) call(f *Formatter, receiver unsafe.Pointer) string {
	return method(f, *(*T)(receiver))
}

var stringCopies table[stringCopy] // by the receiver's type; written only during package initialization

// DeclareString runs during package initialization.
func DeclareString[T any](method func(*Formatter, T) string) {
	stringCopies.put(typeKey(reflect.TypeOf((*T)(nil)).Elem()), stringCopyOf[T](method))
}

var (
	intType      = reflect.TypeOf(0)
	durationType = reflect.TypeOf(time.Second)
)

// mayFollow reports whether memory beyond the arguments is read. In real time, another goroutine may be writing to it.
func (f *Formatter) mayFollow() bool { return f.isThorough || isSimulated }

// ownText returns what the value's String or Error method would, if that is known without calling the program.
func (f *Formatter) ownText(t reflect.Type, at unsafe.Pointer) (string, bool) {
	if t == intType {
		return "", false // The usual case.
	}
	if t == durationType {
		return (*(*time.Duration)(at)).String(), true
	}
	// Only the method of a number, a boolean or a string is sure to read nothing else.
	isScalar := t.Kind() < reflect.Array || t.Kind() == reflect.String
	if method := stringCopies.get(typeKey(t)); method != nil && (isScalar || f.mayFollow()) && f.methods < maxText {
		f.methods++
		return method.call(f, at), true
	}
	if t == timeType {
		// The first use of the local zone would read a file.
		return (*(*time.Time)(at)).UTC().String(), true
	}
	isPointer := t.Kind() == reflect.Pointer && *(*unsafe.Pointer)(at) != nil
	// No goroutine writes to an error or an address, so these are read in real time too.
	if isPointer && structOf(t.Elem()).isPlainError {
		return **(**string)(at), true // The text is the first field.
	}
	if hasStandardText(t) {
		return f.standardText(t, at)
	}
	if !isPointer || !f.mayFollow() || t.Elem().Kind() == reflect.Pointer {
		return "", false
	}
	return f.ownText(t.Elem(), *(*unsafe.Pointer)(at))
}

// usesMethods reports whether the verb accepts a string.
func (v verb) usesMethods() bool {
	return v.letter == 'v' && !v.sharp || v.letter == 's' || v.letter == 'q' || v.letter == 'x' || v.letter == 'X'
}

func (f *Formatter) value(t reflect.Type, at unsafe.Pointer, where nesting) {
	if f.depth >= maxLineDepth || f.letter == 'p' {
		f.placeholder(t)
		return
	}
	if f.usesMethods() && !where.isPrivate {
		if text, ok := f.ownText(t, at); ok {
			f.string(text)
			return
		}
	}
	isNil := t.Kind() == reflect.Pointer && *(*unsafe.Pointer)(at) == nil
	if !where.isPrivate && !isNil && f.formatsItself(t) {
		// The method may be there to hide the value.
		f.placeholder(t)
		return
	}
	f.depth++
	switch t.Kind() {
	case reflect.Interface:
		if held := interfaceAt(t, at); held != nil {
			f.held(&held, where.inside())
		} else {
			f.put("<nil>")
		}
	case reflect.Pointer, reflect.Chan, reflect.Func, reflect.UnsafePointer:
		f.pointer(t, *(*unsafe.Pointer)(at), where)
	case reflect.Slice, reflect.Array:
		f.list(t, at, where.inside())
	case reflect.Map:
		f.entries(t, at, where.inside())
	case reflect.Struct:
		f.fields(t, at, where.inside())
	default:
		f.scalar(t, at)
	}
	f.depth--
}

// held writes what a non-nil interface holds. It spares the usual kinds the allocations of unbox.
func (f *Formatter) held(value *interface{}, where nesting) {
	switch t := reflect.TypeOf(*value); t.Kind() {
	case reflect.Pointer:
		f.value(t, unsafe.Pointer(&(*[2]unsafe.Pointer)(unsafe.Pointer(value))[1]), where)
	case reflect.Int, reflect.Bool, reflect.String, reflect.Slice:
		f.value(t, dataWord(*value), where)
	default:
		_, at := unbox(*value)
		f.value(t, at, where)
	}
}

func (f *Formatter) scalar(t reflect.Type, at unsafe.Pointer) {
	fits := true
	switch kind := t.Kind(); {
	case kind == reflect.Int && f.isBareDecimal():
		f.text = strconv.AppendInt(f.text, int64(*(*int)(at)), 10)
	case kind == reflect.String:
		fits = f.string(*(*string)(at))
	case kind == reflect.Bool:
		if fits = f.letter == 'v' || f.letter == 't'; fits {
			f.pad(strconv.FormatBool(*(*bool)(at)))
		}
	case kind <= reflect.Int64:
		unused := 64 - 8*t.Size()
		if number := int64(readNumber(at, t.Size())<<unused) >> unused; number < 0 {
			fits = f.integer(true, uint64(-number))
		} else {
			fits = f.integer(false, uint64(number))
		}
	case kind <= reflect.Uintptr:
		fits = f.integer(false, readNumber(at, t.Size()))
	case kind == reflect.Float32:
		fits = f.float(float64(*(*float32)(at)), 32)
	case kind == reflect.Float64:
		fits = f.float(*(*float64)(at), 64)
	default:
		f.text = appendScalar(f.text, kind, at)
	}
	if !fits {
		letter := f.letter
		f.put("%!" + string(letter) + "(" + t.String() + "=")
		f.letter = 'v'
		f.scalar(t, at)
		f.letter = letter
		f.put(")")
	}
}

// pointer also follows an inner pointer, where package fmt would print an address that differs from run to run.
func (f *Formatter) pointer(t reflect.Type, target unsafe.Pointer, where nesting) {
	// The program never reads the target of an inner pointer, so only a simulation keeps its writers out.
	isReadable := where.isArgument && f.mayFollow() || f.isThorough && isSimulated
	switch {
	case target == nil:
		f.pad("<nil>")
	case t.Kind() != reflect.Pointer || !isReadable || structOf(t.Elem()).isPlumbing:
		f.placeholder(t)
	case t.Elem().Kind() == reflect.String:
		f.placeholder(t) // Some programs hide a string behind its address.
	case !where.isArgument && (hasOwnFormat(t) || hasOwnFormat(t.Elem())):
		f.placeholder(t) // The program would print only the address.
	case !f.isThorough && structOf(t.Elem()).hasLock:
		f.placeholder(t) // A whole peer is large.
	default:
		f.put("&")
		f.value(t.Elem(), target, nesting{})
	}
}

// separates goes before element i of count. It returns false if the text has no room for more.
func (f *Formatter) separates(i, count int) bool {
	if i > 0 {
		f.put(" ")
	}
	if len(f.text) >= f.limit {
		f.put("…" + strconv.Itoa(count-i) + " more")
		return false
	}
	return true
}

func (f *Formatter) list(t reflect.Type, at unsafe.Pointer, where nesting) {
	first, count := elementsAt(t, at)
	isQuick := count == 0 || count <= maxQuickElements && f.mayFollow()
	if !f.isThorough && !isQuick {
		f.put("[len " + strconv.Itoa(count) + "]")
		return
	}
	if bytes, ok := bytesAt(t, at); ok && f.letter != 'v' && f.string(bytes) {
		return
	}
	element := t.Elem()
	f.put("[")
	for i := 0; i < count && f.separates(i, count); i++ {
		f.value(element, unsafe.Add(first, uintptr(i)*element.Size()), where)
	}
	f.put("]")
}

func (f *Formatter) entries(t reflect.Type, at unsafe.Pointer, where nesting) {
	if *(*unsafe.Pointer)(at) == nil {
		f.put("map[]")
		return
	}
	// In real time, a concurrent write would end the process. The race detector sees every iteration.
	if !f.isThorough || !isSimulated || raceEnabled {
		f.placeholder(t)
		return
	}
	m := reflect.NewAt(t, at).Elem()
	entries := sortedEntries(m, maxText)
	key := reflect.New(t.Key())
	value := reflect.New(t.Elem())
	f.put("map[")
	for i := 0; i < len(entries) && f.separates(i, m.Len()); i++ {
		key.Elem().Set(entries[i].key)
		value.Elem().Set(entries[i].value)
		f.value(t.Key(), key.UnsafePointer(), where)
		f.put(":")
		f.value(t.Elem(), value.UnsafePointer(), where)
	}
	f.put("]")
}

func (f *Formatter) fields(t reflect.Type, at unsafe.Pointer, where nesting) {
	fields := structOf(t).fields
	f.put("{")
	for i := 0; i < len(fields) && f.separates(i, len(fields)); i++ {
		field := &fields[i]
		if f.hasNames {
			f.put(field.Name)
			f.put(":")
		}
		f.value(field.Type, unsafe.Add(at, field.Offset), nesting{isPrivate: where.isPrivate || field.PkgPath != ""})
	}
	f.put("}")
}

// structFacts has what package reflect is slow to tell. Any other type than a struct has none.
type structFacts struct {
	fields                            []reflect.StructField
	isPlumbing, hasLock, isPlainError bool
}

var (
	knownStructs table[*structFacts]
	noStruct     structFacts
)

func structOf(t reflect.Type) *structFacts {
	if t.Kind() != reflect.Struct {
		return &noStruct
	}
	// A simulation runs one goroutine at a time.
	if !isSimulated {
		rec.Lock()
		defer rec.Unlock()
	}
	facts := knownStructs.get(typeKey(t))
	if facts == nil {
		facts = &structFacts{isPlumbing: isPlumbing(t), hasLock: hasLock(t), isPlainError: isErrorStruct(t)}
		for i := 0; i < t.NumField(); i++ {
			facts.fields = push(facts.fields, t.Field(i))
		}
		knownStructs.put(typeKey(t), facts)
	}
	return facts
}
