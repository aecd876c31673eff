// Reads one of Raft's messages from the program's own struct. The rewriter has found its fields, and passes their
// paths as a shape, such as "RequestVote msg_term=Header.Term last_index=LastLogIndex".

package rt

import (
	"reflect"
	"strings"
)

const (
	appendMethod   = "AppendEntries"
	voteMethod     = "RequestVote"
	snapshotMethod = "InstallSnapshot"
	anyMethod      = "Any" // One struct serves as each request and each reply.
	replyMethod    = "Reply"
)

// requestFields names the fields that are recorded for each method.
func requestFields(method string) []string {
	if method == appendMethod {
		return []string{"msg_term", "prev_index", "prev_term", "count", "leader_commit"}
	}
	return []string{"msg_term", "last_index", "last_term"}
}

// shapedMessage is a struct with its shape.
type shapedMessage struct {
	method, paths string
	value         reflect.Value
}

func shaped(shape string, message interface{}) shapedMessage {
	method := shape[:strings.IndexByte(shape, ' ')]
	return shapedMessage{method, shape[len(method):], indirect(reflect.ValueOf(message))}
}

// field returns an invalid value if the message lacks that field, or if a pointer on its path is nil.
func (m shapedMessage) field(name string) reflect.Value {
	_, rest, isPresent := strings.Cut(m.paths, " "+name+"=")
	if !isPresent {
		return reflect.Value{}
	}
	path, _, _ := strings.Cut(rest, " ")
	v := m.value
	for part := ""; path != "" && v.IsValid(); {
		part, path, _ = strings.Cut(path, ".")
		v = indirect(v.FieldByName(part))
	}
	return v
}

// number returns the length of a slice. It converts an index to that of the Raft paper.
func (m shapedMessage) number(name string) (number int, isKnown bool) {
	v := m.field(name)
	isIndex := name == "prev_index" || name == "last_index" || name == "leader_commit" || name == "index"
	switch {
	case !v.IsValid(), isIndex && unverified&PartLog != 0:
		return 0, false
	case v.Kind() == reflect.Slice:
		return v.Len(), true
	case name == "leader_commit":
		return integerOf(v) + layout.count(zeroBased) - layout.count(exclusiveCommit), true
	case isIndex:
		return integerOf(v) + layout.count(zeroBased), true
	}
	return integerOf(v), true
}

func (m shapedMessage) term() int {
	term, _ := m.number("msg_term")
	return term
}

func (m shapedMessage) isSet(name string) bool {
	v := m.field(name)
	return v.IsValid() && v.Bool()
}

// candidate returns the number of the peer that asks for a vote, or -1.
func (m shapedMessage) candidate(net *labNet) int {
	if v := m.field("candidate"); v.IsValid() && v.CanInterface() {
		return net.numberOf(v.Interface())
	}
	return -1
}

// content returns the fields of a request's event, and their hash.
func (m shapedMessage) content() (fields []interface{}, hash uint64) {
	fields, hash = []interface{}{"method", m.method}, hashString(m.method)
	for _, name := range requestFields(m.method) {
		if number, isKnown := m.number(name); isKnown {
			fields = append(fields, name, number)
			hash = mix(hash, uint64(number))
		}
	}
	return fields, hash
}

// hashEntry covers all fields of a log entry. Other peers may have it in another form, so only its own peer compares that.
func hashEntry(entry reflect.Value) uint64 {
	entry = indirect(entry)
	hash := hashValue(entry, 0)
	for i := 0; entry.Kind() == reflect.Struct && i < entry.NumField(); i++ {
		if field := indirect(entry.Field(i)); field.Kind() == reflect.Slice && field.Type().Elem().Kind() == reflect.Uint8 {
			for _, b := range field.Bytes() {
				hash = mix(hash, uint64(b))
			}
		}
	}
	return hash
}
