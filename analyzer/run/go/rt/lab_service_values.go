// Summarizes the commands and the state of a service built on Raft, so that the analyzer can compare replicas. A large
// value becomes a digest or a length and a tail, which bounds the cost of recording it.

package rt

import (
	"reflect"
	"strconv"
)

const (
	maxTail        = 64  // bytes of a string
	maxLeaves      = 24  // fields of a struct
	maxLeafDepth   = 2   // of nested structs
	maxDigestNodes = 512 // values behind one digest
)

var constantNames table[string] // by field name and value; written only during package initialization

// DeclareConstant names a value of the struct fields that are called field.
func DeclareConstant(field string, value int64, name string) {
	key := hashString(field) + uint64(value)
	if known := constantNames.get(key); known != "" && known != name {
		name = known + "|" + name
	}
	constantNames.put(key, name)
}

// summary is a scalar itself, "LENGTH:…TAIL" for a long string, and "#DIGEST" for other values. It is nil if unknown.
func summary(v reflect.Value) interface{} {
	switch {
	case isRedactedField(v):
		return nil
	case v.CanInt():
		return v.Int()
	case v.CanUint():
		return v.Uint()
	case v.Kind() == reflect.Bool:
		return v.Bool()
	case v.Kind() == reflect.String && v.Len() <= maxTail:
		return v.String()
	case v.Kind() == reflect.String:
		return strconv.Itoa(v.Len()) + ":…" + privateCopy(v.String()[v.Len()-maxTail:])
	case v.Kind() == reflect.Array && v.Len() > 0 && v.Len() <= 16 && v.Index(0).CanInt():
		numbers := make([]int, v.Len())
		for i := range numbers {
			numbers[i] = int(v.Index(i).Int())
		}
		return numbers
	}
	budget := maxDigestNodes
	if digest := deepDigest(v, &budget); budget > 0 {
		return "#" + strconv.FormatUint(digest>>32, 36)
	}
	return nil
}

// isShared reports whether reading what v refers to could be reported as a race.
func isShared(v reflect.Value) bool {
	return raceEnabled && (v.Kind() == reflect.Ptr || v.Kind() == reflect.Map || v.Kind() == reflect.Slice)
}

// deepDigest counts only the length of a map, and treats nil as empty, as gob does. It exhausts the budget if it gives up.
func deepDigest(v reflect.Value, budget *int) (digest uint64) {
	const mix = 0x9e3779b97f4a7c15
	if *budget--; isShared(v) || isOpaque(v) || isEncoded(v) {
		*budget = 0
	}
	if *budget <= 0 {
		return 0
	}
	switch v.Kind() {
	case reflect.Ptr, reflect.Interface:
		return deepDigest(v.Elem(), budget)
	case reflect.Bool:
		if v.Bool() {
			return mix
		}
	case reflect.Struct:
		for i := 0; i < v.NumField(); i++ {
			digest = digest*mix + deepDigest(v.Field(i), budget)
		}
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && *budget > 0; i++ {
			digest = digest*mix + deepDigest(v.Index(i), budget)
		}
	case reflect.Map:
		// Iterating draws a random number, which would change the order of the program's own loops under a seed.
		digest = uint64(v.Len())
	default:
		return hashValue(v, 0)
	}
	return digest * mix
}

// isEncoded reports whether v may come from gob, which encodes equal maps in different orders.
func isEncoded(v reflect.Value) bool {
	return v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8 && v.Len() > 0
}

// isOpaque reports whether v is local to a process, or has its own synchronization.
func isOpaque(v reflect.Value) bool {
	if v.Kind() != reflect.Struct {
		return v.Kind() == reflect.Chan || v.Kind() == reflect.Func
	}
	path := v.Type().PkgPath()
	return path == "time" || path == "sync" || path == "sync/atomic"
}

func reachable(v reflect.Value) reflect.Value {
	for (v.Kind() == reflect.Ptr || v.Kind() == reflect.Interface) && !isShared(v) {
		v = v.Elem()
	}
	return v
}

// stateValue describes a struct field by field, and any other value by its summary.
func stateValue(v reflect.Value) interface{} {
	if v = reachable(v); v.Kind() == reflect.Struct && !isOpaque(v) {
		return withLeaves(nil, v, 0, false)
	}
	return summary(v)
}

// commandFields lists the type and the scalar fields of a command, which other goroutines may already be reading.
func commandFields(command interface{}) interface{} {
	v := reachable(reflect.ValueOf(command))
	if v.Kind() != reflect.Struct {
		return Fields{}
	}
	return withLeaves(Fields{"type", v.Type().Name()}, v, 0, true)
}

func withLeaves(fields Fields, v reflect.Value, depth int, isCommand bool) Fields {
	for i := 0; i < v.NumField() && len(fields) < 2*maxLeaves; i++ {
		name, field := v.Type().Field(i).Name, reachable(v.Field(i))
		var value interface{}
		switch kind := field.Kind(); {
		case !field.IsValid() || isOpaque(field):
		case kind > reflect.Uint64 && isRedactedField(v.Field(i)):
		case kind == reflect.Struct && depth < maxLeafDepth:
			if isCommand && v.Field(i).Kind() == reflect.Interface {
				fields = push(push(fields, interface{}(name)), interface{}(field.Type().Name()))
			}
			if !isCommand || !field.IsZero() {
				first := len(fields)
				fields = withLeaves(fields, field, depth+1, isCommand)
				qualifyClashes(fields, first, v.Type(), i)
			}
		case isCommand && field.CanInt() && constantNames.get(hashString(name)+uint64(field.Int())) != "":
			value = constantNames.get(hashString(name) + uint64(field.Int()))
		case isCommand && field.CanUint() && constantNames.get(hashString(name)+field.Uint()) != "":
			value = constantNames.get(hashString(name) + field.Uint())
		case !isCommand || kind <= reflect.Uint64 || kind == reflect.String:
			value = summary(field)
		}
		if value != nil {
			fields = push(push(fields, interface{}(name)), value)
		}
	}
	return fields
}

// qualifyClashes renames leaves whose names would be ambiguous, such as Seq to Args.Seq. The leaves start at position
// first, and belong to the field of outer with the index holder.
func qualifyClashes(fields Fields, first int, outer reflect.Type, holder int) {
	for leaf := first; leaf < len(fields); leaf += 2 {
		name, clashes := fields[leaf].(string), false
		for earlier := 0; earlier < first; earlier += 2 {
			clashes = clashes || fields[earlier] == fields[leaf]
		}
		for later := holder + 1; later < outer.NumField(); later++ {
			clashes = clashes || outer.Field(later).Name == name
		}
		if clashes {
			fields[leaf] = outer.Field(holder).Name + "." + name
		}
	}
}

// withSizes adds the number of elements of an encoded value, or of each exported field of a struct.
func withSizes(sizes Fields, name string, v reflect.Value) Fields {
	switch v = indirect(v); {
	case len(sizes) >= 2*maxLeaves:
	case v.Kind() == reflect.Struct:
		for i := 0; i < v.NumField(); i++ {
			if field := v.Type().Field(i); field.IsExported() {
				sizes = withSizes(sizes, name+"."+field.Name, v.Field(i))
			}
		}
	case v.Kind() == reflect.Map || v.Kind() == reflect.Slice || v.Kind() == reflect.Array:
		sizes = push(push(sizes, interface{}(name)), interface{}(v.Len()))
	default:
		sizes = push(push(sizes, interface{}(name)), interface{}(1))
	}
	return sizes
}
