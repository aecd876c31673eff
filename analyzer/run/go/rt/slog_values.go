// Converts the value of an attribute of log/slog to what the trace records. Equal values get the same text, wherever
// they are in memory, and different values get different texts. A value that cannot be read ends with notRead.
//
// No method of the program is called, which could deadlock or have effects. Memory is read through unsafe pointers,
// because the race detector would see the reads of package reflect, and the program may never read a disabled line.

package rt

import (
	"reflect"
	"runtime/debug"
	"sort"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
	"unsafe"
)

// The limits for one value, beyond which it is not read.
const (
	maxValueText  = 1 << 20
	maxValueDepth = 200
)

var timeType = reflect.TypeOf(time.Time{})

// attributeValue returns nil, a number, a boolean or a text.
func attributeValue(value interface{}, style handlerStyle) interface{} {
	if t, ok := value.(time.Time); ok {
		return t.UTC().Format(time.RFC3339Nano)
	}
	switch v := reflect.ValueOf(value); {
	case value == nil, v.Kind() == reflect.Pointer && v.IsNil():
		return nil
	case isRedacted(v), v.CanFloat() && hasOwnFormat(v.Type()), hasStandardText(v.Type()):
	case v.CanInt():
		return v.Int()
	case v.CanUint():
		return v.Uint()
	case v.CanFloat():
		return v.Float()
	case v.Kind() == reflect.Bool:
		return v.Bool()
	case v.Kind() == reflect.String:
		return stringAsText(v.String())
	case isPlainError(v.Type()):
		return stringAsText(value.(error).Error())
	case v.Kind() == reflect.Pointer && v.Type().Elem().Kind() == reflect.String:
		// A string has quotes only inside another value.
		if text, err := strconv.Unquote(compositeAsText(value, style)); err == nil {
			return stringAsText(text)
		}
	}
	return compositeAsText(value, style)
}

// isPlainError reports whether a value of t comes from errors.New or fmt.Errorf, and so only holds its text.
func isPlainError(t reflect.Type) bool { return t.Kind() == reflect.Pointer && isErrorStruct(t.Elem()) }

func isErrorStruct(t reflect.Type) bool {
	switch t.String() {
	case "errors.errorString", "fmt.wrapError", "fmt.wrapErrors":
		return !strings.Contains(t.PkgPath(), "/")
	}
	return false
}

func stringAsText(text string) string {
	if short := shortened(text, maxText); utf8.ValidString(short) {
		return short
	}
	return bytesAsText(text)
}

// bytesAsText escapes what is not printable, so that different bytes stay different.
func bytesAsText(bytes string) string {
	quoted := strconv.Quote(shortened(bytes, maxText))
	escaped := quoted[1 : len(quoted)-1]
	if len(bytes) > maxDigested {
		// The escapes could push the mark beyond the limit, where a digest would replace it.
		return incomplete(escaped, maxContentBytes)
	}
	return escaped
}

func compositeAsText(value interface{}, style handlerStyle) (text string) {
	t, at := unbox(value)
	if bytes, ok := bytesAt(t, at); ok && !hasOwnFormat(t) && !hasStandardText(t) {
		return bytesAsText(bytes)
	}
	// In real time, a racing write can leave half of a slice or an interface behind.
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if recover() != nil {
			text = "<" + t.String() + ">" + notRead
		}
	}()
	if text, ok := exactStandardText(t, at); ok {
		return stringAsText(text)
	}
	r := valueReader{style: style}
	r.named(t, at)
	if r.hasHidden && hasOwnFormat(t) && knownText(t, at) != "" {
		return incomplete(stringAsText(knownText(t, at)), maxContentBytes)
	}
	if r.isIncomplete {
		return incomplete(string(r.text), maxContentBytes)
	}
	return shortened(string(r.text), maxContentBytes)
}

// unbox returns the type and the address of what a non-nil interface holds.
func unbox(value interface{}) (reflect.Type, unsafe.Pointer) {
	t, word := reflect.TypeOf(value), dataWord(value)
	// An interface holds a pointer, or a value of the same shape, in its own word.
	isDirect := t.Size() == unsafe.Sizeof(word) && dataWord(reflect.Zero(t).Interface()) == nil
	if isDirect {
		return t, unsafe.Pointer(&word)
	}
	return t, word
}

// interfaceAt reads a variable of the interface type t.
func interfaceAt(t reflect.Type, at unsafe.Pointer) interface{} {
	if t.NumMethod() == 0 {
		return *(*interface{})(at)
	}
	// All interfaces with methods have the same layout.
	return *(*interface{ method() })(at)
}

// elementsAt returns the address and the number of the elements of a slice or an array.
func elementsAt(t reflect.Type, at unsafe.Pointer) (unsafe.Pointer, int) {
	if t.Kind() == reflect.Array {
		return at, t.Len()
	}
	slice := *(*[]byte)(at)
	return unsafe.Pointer(unsafe.SliceData(slice)), len(slice)
}

// bytesAt returns the contents of a slice or an array of bytes. They are not copied.
func bytesAt(t reflect.Type, at unsafe.Pointer) (string, bool) {
	isList := t.Kind() == reflect.Slice || t.Kind() == reflect.Array
	if !isList || t.Elem().Kind() != reflect.Uint8 {
		return "", false
	}
	first, count := elementsAt(t, at)
	return unsafe.String((*byte)(first), count), true
}

// valueReader writes a value much like fmt's %+v.
type valueReader struct {
	text         []byte
	digested     int // The total size of the strings so far.
	depth        int
	open         []openPointer // The pointers that lead to the current value.
	isIncomplete bool
	style        handlerStyle
	veil         veil
	hasHidden    bool // The veil has covered a part.
}

type openPointer struct {
	t      reflect.Type
	target unsafe.Pointer
}

func (r *valueReader) put(text string) { r.text = append(r.text, text...) }

func (r *valueReader) giveUp(t reflect.Type) {
	r.put("<" + t.String() + ">")
	r.isIncomplete = true
}

// hide leaves out a part that the program might not print.
func (r *valueReader) hide(t reflect.Type) {
	noteSecrets()
	r.hasHidden = true
	r.giveUp(t)
}

// formatsItself reports whether a handler may leave a value to its methods. Package json also uses those of its address.
func (r *valueReader) formatsItself(t reflect.Type) bool {
	usesAddress := r.style != printsText && t.PkgPath() != "" && t.Kind() != reflect.Interface
	return hasOwnFormat(t) || usesAddress && mayRedact(reflect.PointerTo(t)) && marshalsItself(reflect.PointerTo(t))
}

// shouldStop is asked before each element. Only the start of an incomplete value is recorded.
func (r *valueReader) shouldStop() bool {
	if len(r.text) > maxValueText {
		r.isIncomplete = true
	}
	return r.isIncomplete && len(r.text) >= maxContentBytes
}

// targetType looks through a pointer, unless that is nil.
func targetType(t reflect.Type, at unsafe.Pointer) reflect.Type {
	if t.Kind() == reflect.Pointer && *(*unsafe.Pointer)(at) != nil {
		return t.Elem()
	}
	return t
}

// named writes a struct with its name, because Commit{} and Abort{} differ.
func (r *valueReader) named(t reflect.Type, at unsafe.Pointer) {
	target := targetType(t, at)
	if target.Kind() == reflect.Struct && !target.ConvertibleTo(timeType) {
		r.put(target.Name())
	}
	r.value(t, at)
}

// typed writes the contents of an interface within a value. Kind(1), Other(1), 1 and "1" all differ there.
func (r *valueReader) typed(t reflect.Type, at unsafe.Pointer) {
	target := targetType(t, at)
	isDeclared := target.PkgPath() != ""
	switch {
	case isDeclared && target.Kind() != reflect.Struct:
		r.put(target.Name() + "(")
		r.value(t, at)
		r.put(")")
	case t.Kind() == reflect.String && !r.veil.isDown && looksLikeScalar(*(*string)(at)):
		r.text = strconv.AppendQuote(r.text, *(*string)(at))
	default:
		r.named(t, at)
	}
}

func looksLikeScalar(text string) bool {
	const longestNumber = 32
	if len(text) > longestNumber {
		return false
	}
	_, err := strconv.ParseFloat(text, 64)
	return err == nil || text == "true" || text == "false"
}

func (r *valueReader) value(t reflect.Type, at unsafe.Pointer) {
	if r.depth == maxValueDepth {
		r.giveUp(t)
		return
	}
	if text, ok := exactStandardText(t, at); ok {
		r.string(t, text)
		return
	}
	// The outermost method decides what is printed.
	if !r.veil.isDown && r.formatsItself(t) {
		r.veil = veil{true, knownText(t, at)}
		r.contents(t, at)
		r.veil = veil{}
	} else {
		r.contents(t, at)
	}
}

func (r *valueReader) contents(t reflect.Type, at unsafe.Pointer) {
	if bytes, ok := bytesAt(t, at); ok {
		r.string(t, bytes)
		return
	}
	r.depth++
	switch t.Kind() {
	case reflect.String:
		r.string(t, *(*string)(at))
	case reflect.Interface:
		if held := interfaceAt(t, at); held != nil {
			r.typed(unbox(held))
		} else {
			r.put("<nil>")
		}
	case reflect.Pointer:
		r.pointer(t, *(*unsafe.Pointer)(at))
	case reflect.Slice, reflect.Array:
		r.list(t, at)
	case reflect.Map:
		r.entries(t, at)
	case reflect.Struct:
		r.fields(t, at)
	case reflect.Chan, reflect.Func, reflect.UnsafePointer:
		r.opaque(t, at)
	default:
		if r.veil.hidesScalar(t.Kind(), at) {
			r.hide(t)
		} else {
			r.text = appendScalar(r.text, t.Kind(), at)
		}
	}
	r.depth--
}

func appendScalar(text []byte, kind reflect.Kind, at unsafe.Pointer) []byte {
	switch kind {
	case reflect.Bool:
		return strconv.AppendBool(text, *(*bool)(at))
	case reflect.Int8:
		return strconv.AppendInt(text, int64(*(*int8)(at)), 10)
	case reflect.Int16:
		return strconv.AppendInt(text, int64(*(*int16)(at)), 10)
	case reflect.Int32:
		return strconv.AppendInt(text, int64(*(*int32)(at)), 10)
	case reflect.Int, reflect.Int64:
		return strconv.AppendInt(text, *(*int64)(at), 10)
	case reflect.Uint8:
		return strconv.AppendUint(text, uint64(*(*uint8)(at)), 10)
	case reflect.Uint16:
		return strconv.AppendUint(text, uint64(*(*uint16)(at)), 10)
	case reflect.Uint32:
		return strconv.AppendUint(text, uint64(*(*uint32)(at)), 10)
	case reflect.Float32:
		return strconv.AppendFloat(text, float64(*(*float32)(at)), 'g', -1, 32)
	case reflect.Float64:
		return strconv.AppendFloat(text, *(*float64)(at), 'g', -1, 64)
	case reflect.Complex64:
		return append(text, strconv.FormatComplex(complex128(*(*complex64)(at)), 'g', -1, 64)...)
	case reflect.Complex128:
		return append(text, strconv.FormatComplex(*(*complex128)(at), 'g', -1, 128)...)
	}
	// The recorder only runs on 64-bit machines.
	return strconv.AppendUint(text, *(*uint64)(at), 10)
}

// string quotes all but a plain word, because ["a b"] and ["a", "b"] differ.
func (r *valueReader) string(t reflect.Type, text string) {
	if r.veil.hidesText(text) {
		r.hide(t)
		return
	}
	r.digested += len(text)
	if r.digested > maxDigested {
		r.isIncomplete = true
		text = startOf(text, maxTail)
	}
	short := shortened(text, maxTail)
	if short != "" && strings.IndexFunc(short, needsQuotes) < 0 {
		r.put(short)
	} else {
		r.text = strconv.AppendQuote(r.text, short)
	}
}

func needsQuotes(letter rune) bool {
	return letter <= ' ' || letter > '~' || strings.ContainsRune(`"\:<>[]{}()`, letter)
}

// opaque writes a pointer, a channel or a function without reading what it refers to.
func (r *valueReader) opaque(t reflect.Type, at unsafe.Pointer) {
	if *(*unsafe.Pointer)(at) == nil {
		r.put("<nil>")
	} else {
		r.giveUp(t)
	}
}

// pointer writes only the target, so a value equals a pointer to it.
func (r *valueReader) pointer(t reflect.Type, target unsafe.Pointer) {
	if target == nil {
		r.put("<nil>")
		return
	}
	// Package fmt prints the address of an inner string, which some programs use to hide it.
	if t.Elem().Kind() == reflect.String && r.depth > 1 && r.style != printsJSON {
		r.hide(t)
		return
	}
	for _, open := range r.open {
		if open.t == t && open.target == target {
			// A cycle.
			r.giveUp(t)
			return
		}
	}
	r.open = push(r.open, openPointer{t, target})
	r.value(t.Elem(), target)
	pop(&r.open)
}

func (r *valueReader) list(t reflect.Type, at unsafe.Pointer) {
	first, count := elementsAt(t, at)
	// Each rune would pass as a small number.
	if r.veil.isDown && t.Elem().Kind() == reflect.Int32 && count > 0 {
		r.hide(t)
		return
	}
	r.put("[")
	for i := 0; i < count && !r.shouldStop(); i++ {
		if i > 0 {
			r.put(" ")
		}
		r.value(t.Elem(), unsafe.Add(first, uintptr(i)*t.Elem().Size()))
	}
	r.put("]")
}

// entries writes a map in the order of its entries' texts.
func (r *valueReader) entries(t reflect.Type, at unsafe.Pointer) {
	if *(*unsafe.Pointer)(at) == nil {
		r.put("map[]")
		return
	}
	// In real time, a concurrent write would end the process. The race detector sees every iteration.
	if !isSimulated || raceEnabled {
		r.giveUp(t)
		return
	}
	var texts []string
	r.put("map[")
	start := len(r.text)
	withoutChoices(func() {
		entries := reflect.NewAt(t, at).Elem().MapRange()
		key := reflect.New(t.Key())
		value := reflect.New(t.Elem())
		for !r.shouldStop() && entries.Next() {
			key.Elem().SetIterKey(entries)
			value.Elem().SetIterValue(entries)
			before := len(r.text)
			r.value(t.Key(), key.UnsafePointer())
			r.put(":")
			r.value(t.Elem(), value.UnsafePointer())
			texts = append(texts, string(r.text[before:]))
		}
	})
	hasNumberKeys := t.Key().Kind() <= reflect.Uint64
	sort.Slice(texts, func(i, j int) bool {
		one := strings.IndexByte(texts[i], ':')
		other := strings.IndexByte(texts[j], ':')
		if hasNumberKeys && one != other {
			return one < other // 9 comes before 10.
		}
		return texts[i] < texts[j]
	})
	r.text = r.text[:start]
	r.put(strings.Join(texts, " ") + "]")
}

func (r *valueReader) fields(t reflect.Type, at unsafe.Pointer) {
	if t.ConvertibleTo(timeType) {
		r.put((*(*time.Time)(at)).UTC().Format(time.RFC3339Nano))
		return
	}
	// A struct with a lock is shared, and only a simulation keeps the other goroutines out.
	isGuarded := !isSimulated && hasLock(t)
	if isGuarded || isPlumbing(t) && t.Size() > 0 {
		r.giveUp(t)
		return
	}
	r.put("{")
	separator := ""
	for i := 0; i < t.NumField() && !r.shouldStop(); i++ {
		field := t.Field(i)
		if isBookkeeping(field) {
			continue
		}
		r.put(separator + field.Name + ":")
		separator = " "
		// No handler follows such a pointer, so other goroutines may be writing to its target.
		isPrivatePointer := field.Type.Kind() == reflect.Pointer && !field.IsExported()
		outer := r.veil
		if r.style != printsText && isSkippedByJSON(field) {
			r.veil.isDown = true
		}
		if isPrivatePointer && !isSimulated {
			r.opaque(field.Type, unsafe.Add(at, field.Offset))
		} else {
			r.value(field.Type, unsafe.Add(at, field.Offset))
		}
		r.veil = outer
	}
	r.put("}")
}

func isSkippedByJSON(field reflect.StructField) bool {
	return field.Tag.Get("json") == "-" || !field.IsExported() && !field.Anonymous
}

func hasLock(t reflect.Type) bool {
	for i := 0; i < t.NumField(); i++ {
		if isLock(t.Field(i).Type) {
			return true
		}
	}
	return false
}

// isLock reports whether t is a type of package sync that holds no data, or a pointer to one.
func isLock(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.PkgPath() == "sync" && t.Name() != "Map"
}

// isBookkeeping reports whether a field is no part of its struct's value.
func isBookkeeping(field reflect.StructField) bool {
	// A message of Protocol Buffers changes these when it is encoded.
	isOfProtobuf := field.Name == "sizeCache" || field.Name == "XXX_sizecache" || field.Type.Name() == "MessageState" && strings.Contains(field.Type.PkgPath(), "protobuf")
	return field.Name == "_" || isLock(field.Type) || isOfProtobuf
}
