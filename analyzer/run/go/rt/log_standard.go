// Gives the errors and addresses of the standard library their own text, in a line that the program does not format.
//
// Their methods only compute, so they are called. They get a private copy of the value, because the race detector sees
// what they read. In that copy, each inner error is replaced by its text, so no method of the program can be reached.

package rt

import (
	"errors"
	"fmt"
	"reflect"
	"unsafe"
)

// hasStandardText reports whether t is an error or an address of the standard library. Any module may have a path
// without a dot, so the packages are listed.
func hasStandardText(t reflect.Type) bool {
	declared := t
	if t.Kind() == reflect.Pointer {
		declared = t.Elem()
	}
	switch declared.PkgPath() {
	case "net", "net/netip":
		return t.Implements(errorType) || isAddress(declared) && t.Implements(stringerType)
	case "context", "crypto/tls", "crypto/x509", "encoding/base64", "encoding/hex", "encoding/json", "errors",
		"internal/poll", "io/fs", "net/http", "net/rpc", "net/textproto", "net/url", "os", "os/exec", "strconv",
		"syscall", "time":
		return t.Implements(errorType)
	}
	return false
}

func isAddress(t reflect.Type) bool {
	switch t.Name() {
	case "IP", "IPMask", "IPNet", "HardwareAddr", "IPAddr", "TCPAddr", "UDPAddr", "UnixAddr", "pipeAddr", "Addr",
		"AddrPort", "Prefix":
		return true
	}
	return false
}

// standardText returns what package fmt would print for a value with hasStandardText, unless it cannot be copied.
func (f *Formatter) standardText(t reflect.Type, at unsafe.Pointer) (string, bool) {
	private, ok := f.privateValue(t, at)
	if !ok {
		return "", false
	}
	if err, isError := private.Interface().(error); isError {
		return err.Error(), true
	}
	return private.Interface().(fmt.Stringer).String(), true
}

// privateValue copies a value, or the target of a pointer.
func (f *Formatter) privateValue(t reflect.Type, at unsafe.Pointer) (reflect.Value, bool) {
	if t.Kind() != reflect.Pointer {
		private := reflect.New(t)
		isCopied := f.copyValue(t, at, private.UnsafePointer())
		return private.Elem(), isCopied
	}
	target := *(*unsafe.Pointer)(at)
	private := reflect.New(t.Elem())
	return private, target != nil && f.copyValue(t.Elem(), target, private.UnsafePointer())
}

func (f *Formatter) copyValue(t reflect.Type, from, to unsafe.Pointer) bool {
	switch t.Kind() {
	case reflect.String:
		*(*string)(to) = privateCopy(*(*string)(from))
	case reflect.Pointer, reflect.UnsafePointer:
		// The target never changes, and package netip compares its address.
		*(*unsafe.Pointer)(to) = *(*unsafe.Pointer)(from)
	case reflect.Func, reflect.Map, reflect.Chan: // No text needs them.
	case reflect.Interface:
		return f.copyInterface(t, from, to)
	case reflect.Slice, reflect.Array:
		return f.copyElements(t, from, to)
	case reflect.Struct:
		for _, field := range structOf(t).fields {
			if !f.copyValue(field.Type, unsafe.Add(from, field.Offset), unsafe.Add(to, field.Offset)) {
				return false
			}
		}
	default:
		for i := uintptr(0); i < t.Size(); i++ {
			*(*byte)(unsafe.Add(to, i)) = *(*byte)(unsafe.Add(from, i))
		}
	}
	return true
}

func (f *Formatter) copyElements(t reflect.Type, from, to unsafe.Pointer) bool {
	first, count := elementsAt(t, from)
	if count > maxText {
		return false
	}
	if t.Kind() == reflect.Slice {
		reflect.NewAt(t, to).Elem().Set(reflect.MakeSlice(t, count, count))
	}
	firstCopy, _ := elementsAt(t, to)
	for i := 0; i < count; i++ {
		offset := uintptr(i) * t.Elem().Size()
		if !f.copyValue(t.Elem(), unsafe.Add(first, offset), unsafe.Add(firstCopy, offset)) {
			return false
		}
	}
	return true
}

func (f *Formatter) copyInterface(t reflect.Type, from, to unsafe.Pointer) bool {
	held := interfaceAt(t, from)
	if held == nil {
		return true
	}
	heldType, at := unbox(held)
	private := reflect.ValueOf(held)
	switch {
	case t == errorType:
		private = reflect.ValueOf(errors.New(f.Sprintf("%v", held)))
	case heldType == typeOfTypes: // The errors of package json name a type.
	case hasStandardText(heldType):
		var isCopied bool
		if private, isCopied = f.privateValue(heldType, at); !isCopied {
			return false
		}
	default:
		return false
	}
	reflect.NewAt(t, to).Elem().Set(private)
	return true
}

var typeOfTypes = reflect.TypeOf(intType)

// exactStandardText is standardText for a value of any type. It fails if a part is shown only by its type, because a rule
// would take different values for equal.
func exactStandardText(t reflect.Type, at unsafe.Pointer) (string, bool) {
	if !hasStandardText(t) {
		return "", false
	}
	f := Formatter{isThorough: true, limit: maxText}
	text, ok := f.standardText(t, at)
	return text, ok && !f.hasPlaceholder
}
