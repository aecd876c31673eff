// Decides what may be shown of a value whose type formats itself. Such a method may be there to hide a secret, and we
// do not call it. A part of the value is therefore shown only if the method is known to print it too.

package rt

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"unsafe"
)

// smallNumbers bounds the numbers that are always shown. They are mostly terms, peers and the values of enumerations.
const smallNumbers = 256

func interfaceType[T any]() reflect.Type { return reflect.TypeOf((*T)(nil)).Elem() }

var (
	errorType      = interfaceType[error]()
	stringerType   = interfaceType[fmt.Stringer]()
	goStringerType = interfaceType[fmt.GoStringer]()
	formatterType  = interfaceType[fmt.Formatter]()
	protobufType   = interfaceType[interface{ ProtoMessage() }]()
	marshalerTypes = [...]reflect.Type{
		interfaceType[interface{ MarshalText() ([]byte, error) }](),
		interfaceType[interface{ AppendText([]byte) ([]byte, error) }](),
		interfaceType[interface{ MarshalJSON() ([]byte, error) }](),
	}
)

// mayRedact reports whether t has methods, and is not known to print all that it holds.
func mayRedact(t reflect.Type) bool {
	// The value in an interface has a type of its own.
	if t.Kind() == reflect.Interface || t.NumMethod() == 0 {
		return false
	}
	declared := t
	if t.Kind() == reflect.Pointer {
		declared = t.Elem()
	}
	switch declared.PkgPath() {
	case "bytes", "context", "encoding/json", "errors", "fmt", "io/fs", "math/big", "net", "net/netip", "os",
		"strconv", "strings", "syscall", "time":
		return false
	}
	// A wrapper inherits the mark of the message that it embeds, but can have its own String.
	return !t.Implements(protobufType) || hasEmbeddedField(declared)
}

func hasEmbeddedField(t reflect.Type) bool {
	for i := 0; t.Kind() == reflect.Struct && i < t.NumField(); i++ {
		if t.Field(i).Anonymous {
			return true
		}
	}
	return false
}

// formatsItself reports whether package fmt calls a method of t for this verb.
func (v verb) formatsItself(t reflect.Type) bool {
	switch {
	case !mayRedact(t):
		return false
	case t.Implements(formatterType):
		return true
	case v.letter == 'v' && v.sharp:
		return t.Implements(goStringerType)
	}
	return v.usesMethods() && (t.Implements(errorType) || t.Implements(stringerType))
}

// marshalsItself reports whether a handler of log/slog may prefer another method of t to String.
func marshalsItself(t reflect.Type) bool {
	for _, marshaler := range marshalerTypes {
		if t.Implements(marshaler) {
			return true
		}
	}
	exports, _ := installedSlogExports.(slogExports)
	return exports != nil && t.Implements(reflect.TypeOf(exports.NilValuer()).Elem())
}

// hasOwnFormat reports whether any logger may leave the text of a value to a method of t.
func hasOwnFormat(t reflect.Type) bool {
	return mayRedact(t) && (plainVerb.formatsItself(t) || t.Implements(goStringerType) || marshalsItself(t))
}

// knownText returns what any logger would print for a value with its own format. It is empty if that is not known.
func knownText(t reflect.Type, at unsafe.Pointer) (text string) {
	if marshalsItself(t) {
		return ""
	}
	// The copy of a String method can panic, like the method.
	defer func() { _ = recover() }()
	f := Formatter{isThorough: true, limit: maxText}
	text, _ = f.ownText(t, at)
	return text
}

// veil lies over the parts of a value with its own format. The zero value hides nothing.
type veil struct {
	isDown  bool
	printed string // See knownText.
}

func (v veil) hidesText(text string) bool {
	if !v.isDown || text == "" {
		return false
	}
	if len(text) > len(v.printed) {
		return true
	}
	text = privateCopy(text)
	return !strings.Contains(v.printed, text) && !strings.Contains(v.printed, inHexadecimal(text))
}

func (v veil) hidesScalar(kind reflect.Kind, at unsafe.Pointer) bool {
	if !v.isDown || kind == reflect.Bool {
		return false
	}
	digits := string(appendScalar(nil, kind, at))
	number, err := strconv.Atoi(digits)
	isSmall := err == nil && -smallNumbers < number && number < smallNumbers
	return !isSmall && !strings.Contains(v.printed, digits)
}

// isRedacted reports whether the own format of a string or an integer may hide it.
func isRedacted(v reflect.Value) bool {
	if !v.IsValid() || !hasOwnFormat(v.Type()) {
		return false
	}
	// The value may have no address. The start of a wider number is the narrower one, on all supported machines.
	switch {
	case v.Kind() == reflect.String:
		text := v.String()
		return veil{true, knownText(v.Type(), unsafe.Pointer(&text))}.hidesText(text)
	case v.CanInt():
		number := v.Int()
		return veil{true, knownText(v.Type(), unsafe.Pointer(&number))}.hidesScalar(reflect.Int64, unsafe.Pointer(&number))
	case v.CanUint():
		number := v.Uint()
		return veil{true, knownText(v.Type(), unsafe.Pointer(&number))}.hidesScalar(reflect.Uint64, unsafe.Pointer(&number))
	}
	return false
}

// isRedactedField reports whether a message or a command must be recorded without v.
func isRedactedField(v reflect.Value) bool {
	target := reachable(v)
	switch {
	case !target.IsValid():
		return false
	case isLab:
		// The checks of a lab need its numbers and its commands, whose String methods only serve debugging.
		return target.Kind() == reflect.String && isRedacted(target)
	case v.Kind() == reflect.Interface:
		return isRedactedField(v.Elem())
	case v.Kind() == reflect.Pointer:
		hasMethodOfPointer := hasOwnFormat(v.Type()) && !hasOwnFormat(v.Type().Elem())
		return hasMethodOfPointer || isRedactedField(v.Elem())
	case v.Kind() == reflect.String || v.CanInt() || v.CanUint():
		return isRedacted(v)
	}
	return hasOwnFormat(v.Type())
}
