// Recognizes the types of Raft's requests and replies by their fields. A shape tells the runtime which field is which.

package main

import (
	"go/types"
	"regexp"
	"strings"
)

// The methods under which requests are recorded.
const (
	appendMethod   = "AppendEntries"
	voteMethod     = "RequestVote"
	snapshotMethod = "InstallSnapshot"
	// anyMethod is for one struct that serves as each request and each reply.
	anyMethod = "Any"
)

var (
	entryField     = regexp.MustCompile(`(?i)^m\.(prev|last|snap|entry)`)
	preVoteName    = regexp.MustCompile(`(?i)pre_?vote|prerequestvote`)
	voteName       = regexp.MustCompile(`(?i)vote|elect`)
	appendName     = regexp.MustCompile(`(?i)append`)
	snapshotName   = regexp.MustCompile(`(?i)snap`)
	replyName      = regexp.MustCompile(`(?i)resp|reply|result`)
	encoderName    = regexp.MustCompile(`(?i)^(encode|marshal|serialize|writeto|tobytes|bytes)`)
	verdictPattern = `^m\.(\w*grant\w*|succ\w*|ok|accepted)$`
)

// shape is a list of `name=path`, where the name is that of an event's field and the path that of a struct's.
type shape struct {
	method string
	fields []string
}

func (s *shape) add(name string, field *binding) {
	if field != nil {
		s.fields = append(s.fields, name+"="+strings.TrimPrefix(field.expr, "m."))
	}
}

func (s *shape) String() string { return strings.Join(append([]string{s.method}, s.fields...), " ") }

func isInteger(t types.Type) bool { return hasBasic(t, types.IsInteger) }

func isBoolean(t types.Type) bool { return hasBasic(t, types.IsBoolean) }

func isEntries(t types.Type) bool {
	slice, ok := t.Underlying().(*types.Slice)
	if !ok {
		return false
	}
	_, isStruct := pointee(slice.Elem()).Underlying().(*types.Struct)
	return isStruct
}

// messageFields lists the fields that reflection can reach without a type assertion.
func messageFields(t types.Type) (fields []*binding) {
	if t == nil {
		return nil
	}
	return fieldsOf(nil, &binding{expr: "m", typ: t})
}

// senderTerm returns the field with the sender's term. It may be in a header.
func senderTerm(fields []*binding) *binding {
	var own []*binding
	for _, field := range fields {
		if len(field.path) <= 2 && !entryField.MatchString(field.expr) {
			own = append(own, field)
		}
	}
	return bestMatch(own, isInteger, `\.(leader|candidate|current)?term$`)
}

// requestShape returns nil unless t is one of Raft's requests.
func requestShape(t types.Type) *shape {
	fields, name := messageFields(t), bareName(t)
	term := senderTerm(fields)
	// With a field for its kind, the meaning of the other fields depends on a constant that we do not know.
	isTagged := bestMatch(fields, isEnum, `^m\.(msg|message)?(type|kind)$`) != nil
	if term == nil || isTagged || preVoteName.MatchString(name) || replyName.MatchString(name) {
		return nil
	}
	number := func(patterns ...string) *binding { return bestMatch(fields, isInteger, patterns...) }
	entries := bestMatch(fields, isEntries, `^m\.\w*(entries|logs?)$`)
	previous := number(`^m\.prev\w*\.?(index|idx)$`, `^m\.prev\w*entry$`, `^m\.(log)?index$`)
	previousTerm := number(`^m\.prev\w*\.?term$`, `^m\.(index|log)term$`)
	last := number(`^m\.last\w*\.?(index|idx)$`)
	lastTerm := number(`^m\.last\w*\.?term$`)
	candidate := bestMatch(fields, isSender, `^m\.candidate(id|name|addr)?$`, `^m\.(from|sender)(id)?$`)

	s := &shape{}
	s.add("msg_term", term)
	switch {
	case entries != nil && previous != nil && previousTerm != nil:
		s.method = appendMethod
		s.add("prev_index", previous)
		s.add("prev_term", previousTerm)
		s.add("count", entries)
		s.add("leader_commit", number(`^m\.(leader)?commit(ted)?(index|idx)?$`))
		if bestMatch(fields, isBoolean, verdictPattern) == nil {
			return s
		}
		s.method = anyMethod
		if last == nil || lastTerm == nil {
			last, lastTerm = previous, previousTerm
		}
	case last == nil || lastTerm == nil:
		return nil
	case snapshotName.MatchString(name) && bestMatch(fields, isSender, `^m\.leader(id|name|addr)?$`) != nil:
		s.method = snapshotMethod
	case voteName.MatchString(name) && candidate != nil:
		s.method = voteMethod
	default:
		return nil
	}
	s.add("last_index", last)
	s.add("last_term", lastTerm)
	s.add("candidate", candidate)
	s.add("is_pre_vote", bestMatch(fields, isBoolean, `^m\.(is)?prevote$`))
	return s
}

// replyShape returns nil unless t says whether a request was accepted, and in which term.
func replyShape(t types.Type) *shape {
	fields := messageFields(t)
	term, verdict := senderTerm(fields), bestMatch(fields, isBoolean, verdictPattern)
	if term == nil || verdict == nil {
		return nil
	}
	s := &shape{method: "Reply"}
	s.add("msg_term", term)
	s.add("verdict", verdict)
	s.add("index", bestMatch(fields, isInteger, `^m\.(match(ed)?|last(log)?|acked|durable|synced|stored)?(index|idx)?$`))
	return s
}

// handledBy returns the shape of the requests that a function with this name handles, or nil.
func (s *shape) handledBy(function string) *shape {
	switch {
	case s == nil || preVoteName.MatchString(function):
		return nil
	case s.method != anyMethod:
		return s
	case replyName.MatchString(function):
		return nil
	case voteName.MatchString(function):
		return &shape{voteMethod, s.fields}
	case appendName.MatchString(function):
		return &shape{appendMethod, s.fields}
	}
	return nil
}
