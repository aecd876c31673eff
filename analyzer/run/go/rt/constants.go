// The names of the constants in the fields of an RPC. The fields keep their numbers, and the event gets one more,
// `constants`, which maps a field to the name of its value.

package rt

import "reflect"

type namedValue struct {
	position    int
	value       int64
	field, name interface{}
}

var namedValues table[[]namedValue] // by struct type; written only during package initialization

// NameConstant names a value of a field. Owner is a nil pointer to its struct.
func NameConstant(owner interface{}, field string, value int64, name string) {
	t := reflect.TypeOf(owner).Elem()
	declared, _ := t.FieldByName(field)
	namedValues.put(typeKey(t), push(namedValues.get(typeKey(t)), namedValue{declared.Index[0], value, field, name}))
}

// withConstants appends the field `constants`, if the message has any. It looks this deep into nested structs.
func withConstants(fields []interface{}, message reflect.Value, depth int) []interface{} {
	if names := constantsIn(nil, indirect(message), depth); names != nil {
		return push(push(fields, "constants"), interface{}(names))
	}
	return fields
}

func constantsIn(names Fields, v reflect.Value, depth int) Fields {
	if v.Kind() != reflect.Struct || namedValues.size == 0 {
		return names
	}
	for _, named := range namedValues.get(typeKey(v.Type())) {
		field := v.Field(named.position)
		if field.CanInt() && field.Int() == named.value || field.CanUint() && field.Uint() == uint64(named.value) {
			names = push(push(names, named.field), named.name)
		}
	}
	for i := 0; depth > 0 && i < v.NumField(); i++ {
		// As in withLeaves, an empty struct is left out.
		if inner := reachable(v.Field(i)); inner.Kind() == reflect.Struct && !isOpaque(inner) && !inner.IsZero() {
			names = constantsIn(names, inner, depth-1)
		}
	}
	return names
}
