// Types in a detailed replay. Each is described once in a file, with the offsets of its fields. A value is recorded as
// a summary of fixed size, such as a number, a length or the ends of a string.

package rt

import (
	"math"
	"reflect"
	"strconv"
	"syscall"
	"unsafe"
)

// Type IDs have 16 bits. Any further types get 0, and are not described.
const (
	maxValueTypes   = 1<<16 - 2
	concealedTypeID = maxValueTypes + 1
)

// valueType has what is needed to read a value without package reflect, which the race detector would see.
type valueType struct {
	id      uint32
	of      reflect.Type
	kind    reflect.Kind
	size    uintptr
	isEmpty bool // It is an interface without methods.
	offsets []uintptr
	names   []string
	fields  []*valueType
}

var valueTypes table[*valueType]

func typeOf[T any](p *T) *valueType { return describeType(reflect.TypeOf(p).Elem()) }

// typeKey is the address of a type's descriptor.
func typeKey(t reflect.Type) uint64 { return addressKey((*[2]unsafe.Pointer)(unsafe.Pointer(&t))[1]) }

// describeType writes a line for each new type: its ID, kind, size and element, then each field's name, offset and type.
// Its name follows a tab.
func describeType(t reflect.Type) *valueType {
	if known := valueTypes.get(typeKey(t)); known != nil {
		return known
	}
	described := &valueType{of: t, kind: t.Kind(), size: t.Size(), isEmpty: t.Kind() == reflect.Interface && t.NumMethod() == 0}
	if valueTypes.size < maxValueTypes {
		described.id = uint32(valueTypes.size + 1)
	}
	valueTypes.put(typeKey(t), described)
	number := func(n uint64) string { return " " + strconv.FormatUint(n, 10) }
	rest := number(0)
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array:
		rest = number(uint64(describeType(t.Elem()).id))
	case reflect.Struct:
		for i := 0; i < t.NumField(); i++ {
			field := t.Field(i)
			described.offsets, described.fields = push(described.offsets, field.Offset), push(described.fields, describeType(field.Type))
			described.names = push(described.names, field.Name)
			rest += " " + field.Name + number(uint64(field.Offset)) + number(uint64(described.fields[i].id))
		}
	}
	line := (number(uint64(described.id)) + " " + t.Kind().String() + number(uint64(t.Size())) + rest + "\t" + t.String() + "\n")[1:]
	syscall.Write(values.types, []byte(line))
	return described
}

func hashBytes(p unsafe.Pointer, size uintptr) uint64 {
	const most = 4096
	if size > most {
		size = most
	}
	sum := uint64(size)
	for _, b := range unsafe.Slice((*byte)(p), size) {
		sum = (sum ^ uint64(b)) * 0x100000001b3
	}
	return sum
}

// summarize returns the type of what is shown, which for an interface is that of its content, and a number: the value,
// the length of a slice, an address, or a hash of a struct. A string has its length and a hash there, and 14 bytes of text.
// In place of text, a slice has the address of its elements, and an interface whose content is not shown has its type.
func (t *valueType) summarize(p unsafe.Pointer) (shown *valueType, number uint64, text [2]uint64) {
	if t.isConcealed(p) {
		shown, number = t.conceal(p)
		return shown, number, text
	}
	switch t.kind {
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		unused := 64 - 8*t.size
		number = uint64(int64(readNumber(p, t.size)<<unused) >> unused)
	case reflect.Float32:
		number = math.Float64bits(float64(*(*float32)(p)))
	case reflect.String:
		s, bytes := *(*string)(p), (*[14]byte)(unsafe.Pointer(&text))
		for i := 0; i < len(bytes) && i < len(s); i++ {
			// Of a longer string, it keeps both ends.
			if bytes[i] = s[i]; len(s) > len(bytes) && i >= len(bytes)/2 {
				bytes[i] = s[len(s)-len(bytes)+i]
			}
		}
		number = uint64(len(s))<<32 | mix(hashBytes(unsafe.Pointer(unsafe.StringData(s)), uintptr(len(s))), text[1])>>32
		if len(s) > len(bytes) {
			keepText(number, 0, s)
		}
	case reflect.Slice:
		number, text[0] = uint64((*[3]uintptr)(p)[1]), addressKey(*(*unsafe.Pointer)(p))
	case reflect.Struct:
		for i, field := range t.fields {
			// Addresses change when a value is encoded and decoded.
			if inner, part, _ := field.summarize(unsafe.Add(p, t.offsets[i])); !inner.isAddress() {
				number = mix(number, part)
			}
		}
	case reflect.Interface:
		if number = uint64(*(*uintptr)(p)); t.isEmpty && number != 0 {
			content, data := describeType(reflect.TypeOf(*(*interface{})(p))), unsafe.Add(p, t.size/2)
			// A type of the size of a pointer may be stored in the interface itself.
			if isScalar := content.kind < reflect.Array; isScalar || content.size > t.size/2 {
				return content.summarize(*(*unsafe.Pointer)(data))
			} else if content.kind == reflect.Pointer {
				return content.summarize(data)
			}
			text[0] = uint64(content.id)
		} else if number != 0 {
			// All interfaces with methods have the same layout.
			text[0] = uint64(describeType(reflect.TypeOf(*(*error)(p))).id)
		}
	case reflect.Array, reflect.Complex128:
		number = hashBytes(p, t.size)
	default:
		number = readNumber(p, t.size)
	}
	return t, number, text
}

func (t *valueType) isAddress() bool {
	return t.kind >= reflect.Chan && t.kind <= reflect.Pointer || t.kind == reflect.UnsafePointer
}

func readNumber(p unsafe.Pointer, size uintptr) (number uint64) {
	for i, b := range unsafe.Slice((*byte)(p), size) {
		number |= uint64(b) << (8 * i)
	}
	return number
}
