//go:build simulation

// A fast replacement for gob, used only for the wrapper messages in which the 2026 lab's tester relays a call. With
// gob, these wrappers take most of a simulation's CPU time. The lab's network counts only the bytes inside them, so the
// tests see no difference.

package rt

import (
	"encoding/binary"
	"reflect"
	"strings"
)

// envelopeMark starts and ends an envelope. No gob stream starts with it, and no request tag ends with it.
const envelopeMark = 0

func isEnvelope(v reflect.Value) bool {
	if v.Kind() != reflect.Struct || !strings.Contains(v.Type().PkgPath(), "/tester1") {
		return false
	}
	name := v.Type().Name()
	return name == "msg" || name == "RPCArgs" || name == "ForwardArgs" || name == "ForwardReply"
}

// PackEnvelope returns nil for any other value.
func PackEnvelope(value interface{}) []byte {
	v := indirect(reflect.ValueOf(value))
	if !isEnvelope(v) {
		return nil
	}
	out := append(make([]byte, 0, 512), envelopeMark)
	for i := 0; i < v.NumField(); i++ {
		switch field := v.Field(i); {
		case !field.CanInterface():
			return nil
		case field.CanInt():
			out = binary.AppendUvarint(out, uint64(field.Int()))
		case field.CanUint():
			out = binary.AppendUvarint(out, field.Uint())
		case field.Kind() == reflect.Bool && field.Bool():
			out = append(out, 1)
		case field.Kind() == reflect.Bool:
			out = append(out, 0)
		case field.Kind() == reflect.String:
			out = append(binary.AppendUvarint(out, uint64(field.Len())), field.String()...)
		case field.Kind() == reflect.Slice && field.Type().Elem().Kind() == reflect.Uint8:
			out = append(binary.AppendUvarint(out, uint64(field.Len())), field.Bytes()...)
		default:
			return nil
		}
	}
	return append(out, envelopeMark)
}

// UnpackEnvelope reports whether data is a result of PackEnvelope.
func UnpackEnvelope(data []byte, into interface{}) bool {
	if len(data) == 0 || data[0] != envelopeMark {
		return false
	}
	v := reflect.ValueOf(into)
	for ; v.Kind() == reflect.Pointer; v = v.Elem() {
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
	}
	if !isEnvelope(v) {
		return false
	}
	data = data[1:]
	for i := 0; i < v.NumField(); i++ {
		n, size := binary.Uvarint(data)
		data = data[size:]
		switch field := v.Field(i); {
		case n == 0: // Like gob, leave the field as it is.
		case field.CanInt():
			field.SetInt(int64(n))
		case field.CanUint():
			field.SetUint(n)
		case field.Kind() == reflect.Bool:
			field.SetBool(true)
		case field.Kind() == reflect.String:
			field.SetString(string(data[:n]))
			data = data[n:]
		default:
			field.SetBytes(data[:n:n])
			data = data[n:]
		}
	}
	return true
}
