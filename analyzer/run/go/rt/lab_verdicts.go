// Records whether a reply accepts its request, in a solution that has a status in place of Success or VoteGranted.

package rt

import "reflect"

// verdict is a value of a reply's status whose name says what it means.
type verdict struct {
	position int
	value    reflect.Value
	accepts  bool
}

var verdicts table[[]verdict] // by the reply's type; written only during package initialization

// DeclareVerdict gives the meaning of a value of a field. Reply is a nil pointer to its struct.
func DeclareVerdict(reply interface{}, field string, value interface{}, accepts bool) {
	t := reflect.TypeOf(reply).Elem()
	declared, _ := t.FieldByName(field)
	known := verdict{declared.Index[0], reflect.ValueOf(value).Convert(declared.Type), accepts}
	verdicts.put(typeKey(t), push(verdicts.get(typeKey(t)), known))
}

// withVerdict appends `success` or `granted`, if the message has a status whose meaning is known.
func (call *RPC) withVerdict(fields []interface{}, message reflect.Value) []interface{} {
	if message = indirect(message); verdicts.size == 0 || !call.isRaft || message.Kind() != reflect.Struct {
		return fields
	}
	for _, known := range verdicts.get(typeKey(message.Type())) {
		status := message.Field(known.position)
		if !status.Equal(known.value) {
			continue
		}
		// A handler may refuse a request of another term by its own term alone, and leave the status at zero.
		if term, _ := intField(fields, "msg_term"); known.accepts && status.IsZero() && term != call.term {
			return fields
		}
		if call.isVote() {
			return push(push(fields, "granted"), interface{}(known.accepts))
		}
		return push(push(fields, "success"), interface{}(known.accepts))
	}
	return fields
}
