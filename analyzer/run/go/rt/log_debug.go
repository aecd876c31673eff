// Records each call of a debug function, such as DPrintf, as one line: the text that the function prints, or else the
// text that it would print if it were switched on.

package rt

import (
	"runtime"
	"strings"
)

// DebugCall is a running call of a debug function. It is nil in a lean run.
type DebugCall struct {
	g            *G
	outer        *DebugCall
	site         *Site
	topic, level string
	format       string
	printed      string // So far.
	forwards     bool   // The function passes its line on to another debug function.
	isDone       bool
}

// InDebug is the site of each print inside a debug function.
var InDebug = &Site{}

// spareDebugCalls stays empty unless reusesMemory.
var spareDebugCalls []*DebugCall

var sitesByCallers table[*Site]

// framePointer returns the frame of its caller.
func framePointer() *stackFrame

type stackFrame struct {
	caller   *stackFrame
	returnTo uint64
}

// LogFrom sets the line of the goroutine's calls of debug functions, until it is called with nil.
func LogFrom(site *Site) { Current().deferredAt = site }

// EnterDebug is called on entry to a debug function, which defers Leave. The topic and the level may be empty.
//
//go:noinline
func EnterDebug(topic, level, format string, forwards bool) *DebugCall {
	g := Current()
	if isLean {
		if !forwards {
			g.omitEvent()
		}
		return nil
	}
	call := pop(&spareDebugCalls)
	if call == nil {
		call = new(DebugCall)
	}
	*call = DebugCall{g: g, outer: g.debug, site: g.deferredAt, topic: topic, level: level, format: format, forwards: forwards}
	g.debug = call
	if call.outer != nil && call.outer.forwards {
		call.takeOver(call.outer)
	}
	if call.site == nil {
		call.site = callerOfDebug()
	}
	return call
}

func (call *DebugCall) takeOver(wrapper *DebugCall) {
	wrapper.isDone = true
	call.site = wrapper.site
	if call.topic == "" {
		call.topic = wrapper.topic
	}
	if call.level == "" {
		call.level = wrapper.level
	}
}

//go:noinline
func callerOfDebug() *Site {
	// Four return addresses reach the call of the debug function, even through a method wrapper.
	key := uint64(0)
	for frame, depth := framePointer(), 0; frame != nil && depth < 4; frame, depth = frame.caller, depth+1 {
		key = key*0x9e3779b97f4a7c15 + frame.returnTo
	}
	rec.Lock()
	site := sitesByCallers.get(key)
	rec.Unlock()
	if site == nil {
		pc := make([]uintptr, 1)
		runtime.Callers(4, pc)
		frame, _ := runtime.CallersFrames(pc).Next()
		site = frameSite(frame)
		rec.Lock()
		sitesByCallers.put(key, site)
		rec.Unlock()
	}
	return site
}

// Leave records the line, unless the function has printed it. The prefix is the constant that the function puts right
// before its format.
func (call *DebugCall) Leave(prefix string, args []interface{}) {
	if call == nil {
		return
	}
	call.g.debug = call.outer
	switch {
	case call.isDone:
	case call.hasPrintedMessage():
		call.recordPrinted()
	default:
		call.record(silentLine(withPrefix(prefix, call.format, len(args)), args))
	}
	if reusesMemory {
		spareDebugCalls = push(spareDebugCalls, call)
	}
}

// withPrefix returns the format with the prefix, if the caller has passed the arguments of both. Otherwise the function
// supplies those of the prefix itself.
func withPrefix(prefix, format string, args int) string {
	if prefix == "" {
		return format
	}
	whole := prefix + format
	if verbs := strings.Count(whole, "%") - 2*strings.Count(whole, "%%"); verbs == args {
		return whole
	}
	return format
}

func silentLine(format string, args []interface{}) string {
	return formatLine(format, args, wantsLogValues || values != nil)
}

// hasPrintedMessage tells the line from anything else that the function prints, such as a prefix.
func (call *DebugCall) hasPrintedMessage() bool {
	if call.printed == "" {
		return false
	}
	start, _, _ := strings.Cut(privateCopy(call.format), "%")
	return strings.Contains(call.printed, strings.TrimSpace(start))
}

// notePrinted adds to what the running debug function has printed. A complete line is recorded at once, because the
// function may go on to end the process.
func notePrinted(text string) {
	call := Current().debug
	if call == nil || call.isDone {
		return
	}
	call.printed += text
	if strings.HasSuffix(text, "\n") && call.hasPrintedMessage() {
		call.recordPrinted()
	}
}

func (call *DebugCall) recordPrinted() {
	call.record(withoutTopic(withoutColors(call.printed), privateCopy(call.topic)))
}

func (call *DebugCall) record(text string) {
	call.isDone = true
	topic := call.topic
	level := levelNamed(call.level)
	if level == "" {
		level = "debug"
		// Some functions call their topics levels.
		if topic == "" {
			topic = call.level
		}
	}
	call.g.recordText(call.site, level, userTopic(topic), text)
	// What the goroutine prints after this call is another line.
	latestLog = -1
}

// levelNamed returns the level that a name such as "LevelWarn" or "ERRO" stands for, or else "".
func levelNamed(name string) string {
	if name == "" {
		return ""
	}
	name = strings.ToLower(privateCopy(name))
	for _, level := range [...][2]string{
		{"err", "error"}, {"fatal", "error"}, {"warn", "warn"}, {"info", "info"}, {"debug", "debug"}, {"trace", "trace"},
	} {
		if strings.Contains(name, level[0]) {
			return level[1]
		}
	}
	return ""
}

// withoutColors removes the escape sequences that set a color.
func withoutColors(text string) string {
	before, rest, hasEscape := strings.Cut(text, "\x1b[")
	if !hasEscape {
		return text
	}
	var plain strings.Builder
	for hasEscape {
		plain.WriteString(before)
		if after, isColor := strings.CutPrefix(strings.TrimLeft(rest, "0123456789;"), "m"); isColor {
			rest = after
		} else {
			plain.WriteString("\x1b[")
		}
		before, rest, hasEscape = strings.Cut(rest, "\x1b[")
	}
	return plain.String() + before
}

// withoutTopic removes the topic from the start of a line such as "001234 VOTE S1 votes", and the time before it. The
// event has both.
func withoutTopic(text, topic string) string {
	const mostWordsBefore = 2
	words := strings.SplitN(text, " ", mostWordsBefore+2)
	for i, word := range words[:len(words)-1] {
		if topic == "" || strings.Trim(word, "[]:") != topic {
			continue
		}
		before := words[:i]
		if i > 0 && strings.Trim(words[0], "0123456789") == "" {
			before = before[1:]
		}
		return strings.Join(append(before, words[i+1:]...), " ")
	}
	return text
}
