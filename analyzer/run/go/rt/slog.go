// Records the program's lines of package log/slog, at every level. The attributes `topic` and `peer` give a line its
// topic and its peer.
//
// A line begins where it enters: at a method of Logger, or at a call of a handler. It then stays the current line of its
// goroutine while the handlers run, so that it is recorded once. slog_printed.go decides when, and with which values.

package rt

import (
	"path/filepath"
	"reflect"
	"runtime"
	"strconv"
	"strings"
	"unsafe"
)

// slogHooks has the methods that the overlay of log/slog calls. Importing slog would link it into every program.
type slogHooks struct{}

// slogExports has the methods that the overlay provides. Pairs are alternating keys and values, in which the key of an
// attribute in a group is "group.key".
type slogExports interface {
	Pairs(attrs interface{}) []interface{}
	Style(handler interface{}) int
	NilValuer() interface{}
	Open(record interface{}) (mark *struct{}, pc uintptr, level int, message string, pairs []interface{})
}

//go:linkname installedSlogHooks peerscope.slog
var installedSlogHooks interface{}

//go:linkname installedSlogExports peerscope.slogExports
var installedSlogExports interface{}

func init() {
	if Enabled() {
		installedSlogHooks = slogHooks{}
	}
}

// slogPackage returns nil if log/slog has no overlay, or if nothing is recorded.
func slogPackage() slogExports {
	if !Enabled() {
		return nil
	}
	exports, _ := installedSlogExports.(slogExports)
	return exports
}

// slogLine is a line that one goroutine is handling.
type slogLine struct {
	g       *G
	outer   *slogLine
	message string
	attrs   *slogAttrs
	// isEnabled means that a record was made, so the line may be printed. Its echo is then awaited.
	isEnabled bool
	// pending is nil once the line is recorded. The recorder's lock guards it.
	pending *pendingLine
	// original is the line that a handler passes on as this one.
	original *slogLine
	// awaitsBridge means that package log is about to pass the line to a handler.
	awaitsBridge bool
}

// recordOrigin is shared by the copies of a slog.Record.
type recordOrigin struct {
	line *slogLine
	// isAtCall means that the record was made during the call that its program counter names.
	isAtCall bool
}

// linesByCall has the latest line of each such call, by its program counter. A record that is made for that call
// elsewhere is a copy, which a handler has rebuilt on a goroutine of its own.
var linesByCall table[*callLine]

type callLine struct {
	line *slogLine
	task *G
}

func rememberCall(pc uintptr, line *slogLine) {
	rec.Lock()
	defer rec.Unlock()
	linesByCall.put(uint64(pc), &callLine{line, knownTask()})
}

func lineOfCall(pc uintptr) *slogLine {
	rec.Lock()
	defer rec.Unlock()
	latest := linesByCall.get(uint64(pc))
	// A logger that collects its lines, and makes their records later in the same goroutine, has no copies.
	if latest == nil || latest.task == knownTask() {
		return nil
	}
	return latest.line
}

func isOnStack(pc uintptr) bool {
	var callers [32]uintptr
	for _, caller := range callers[:runtime.Callers(2, callers[:])] {
		if caller == pc {
			return true
		}
	}
	return false
}

func currentLine() *slogLine {
	rec.Lock()
	defer rec.Unlock()
	if g := knownTask(); g != nil {
		return g.line
	}
	return nil
}

func enterLine(g *G, message string, attrs *slogAttrs, isEnabled bool) *slogLine {
	g.line = &slogLine{g: g, outer: g.line, message: message, attrs: attrs, isEnabled: isEnabled}
	return g.line
}

func (line *slogLine) end() {
	if line != nil {
		line.record()
		line.g.line = line.outer
	}
}

// expectEcho is called once the line is known to be enabled.
func (line *slogLine) expectEcho() {
	if line != nil && !line.isEnabled {
		line.isEnabled = true
		awaitEcho(line.g, line.message)
	}
}

// With is called when a logger with these attributes and the handler from has made one with the handler to.
func (slogHooks) With(attrs, from, to interface{}, group string, pairs []interface{}) interface{} {
	return asSlogAttrs(attrs).derive(from, to, group, pairs)
}

// New returns the attributes of a new logger.
func (slogHooks) New(handler interface{}) interface{} {
	if attrs := attrsOfHandler(handler, 0); attrs != nil {
		return attrs
	}
	return nil
}

// Handler is called when a logger gives out its handler.
func (slogHooks) Handler(handler, attrs interface{}) { rememberHandler(handler, asSlogAttrs(attrs)) }

func asSlogAttrs(attrs interface{}) *slogAttrs {
	typed, _ := attrs.(*slogAttrs)
	return typed
}

// Hidden stands for the value of a LogValuer. Its method may be there to hide a secret.
func (slogHooks) Hidden(valuer interface{}) interface{} {
	return "<" + reflect.TypeOf(valuer).String() + ">" + notRead
}

// Begin is called by each method of Logger that logs. End gets its result after the handler has returned.
func (slogHooks) Begin(pc uintptr, handler, attrs interface{}, level int, message string, pairs []interface{}) interface{} {
	rec.Lock()
	g := knownTask()
	rec.Unlock()
	if g != nil && g.line != nil && g.line.message == message {
		// A handler passes its line on to another logger.
		return nil
	}
	site := slogSite(pc)
	if g != nil && g.deferredAt != nil {
		site = g.deferredAt
	}
	return beginLine(site, styleOf(handler), asSlogAttrs(attrs), level, message, pairs)
}

// BeginBridged is called when a log.Logger passes a line to a handler. That is recorded as a line of package log.
func (slogHooks) BeginBridged(handler interface{}, message string) interface{} {
	rec.Lock()
	g := knownTask()
	rec.Unlock()
	if g == nil {
		return nil
	}
	if line := g.line; line != nil && line.awaitsBridge {
		line.awaitsBridge = false
		return line
	}
	return enterLine(g, strings.TrimSuffix(message, "\n"), attrsOfHandler(handler, 0), true)
}

func (slogHooks) End(line interface{}) {
	typed, _ := line.(*slogLine)
	typed.end()
}

// Mark is called by NewRecord. The result is a *recordOrigin, in a type that reflect.DeepEqual does not look into.
func (slogHooks) Mark(pc uintptr) *struct{} {
	origin := &recordOrigin{line: currentLine()}
	origin.line.expectEcho()
	if pc != 0 && origin.line != nil {
		rememberCall(pc, origin.line)
	} else if pc != 0 {
		origin.isAtCall = isOnStack(pc)
		if !origin.isAtCall {
			origin.line = lineOfCall(pc)
		}
	}
	if origin.line == nil && pc != 0 && slogSite(pc) != nil {
		const framesToCaller = 4 // Callers, Mark, the overlay's function and NewRecord.
		var caller [1]uintptr
		runtime.Callers(framesToCaller, caller[:])
		if slogSite(caller[0]) == nil {
			noteUnseen("unseen_lines", "the lines that a dependency passes to a handler of log/slog, because its code is not recorded; log through the methods of slog.Logger")
		}
	}
	return (*struct{})(unsafe.Pointer(origin))
}

var slogSites table[*Site] // By return address.

// slogSite returns the line of a call, or nil if it is in a dependency.
func slogSite(pc uintptr) *Site {
	rec.Lock()
	site := slogSites.get(uint64(pc))
	rec.Unlock()
	if site == nil {
		site = &unknownSite
		// With -trimpath, the user's files cannot be told from others.
		if frame, _ := runtime.CallersFrames([]uintptr{pc}).Next(); isUserFrame(frame) || !filepath.IsAbs(frame.File) {
			site = frameSite(frame)
		}
		rec.Lock()
		slogSites.put(uint64(pc), site)
		rec.Unlock()
	}
	if site == &unknownSite {
		return nil
	}
	return site
}

// beginLine makes a line the current one. The site of a dependency's line is nil. Such a line is only
// recorded if it has a topic, as when the dependency logs for the program.
func beginLine(site *Site, style handlerStyle, inherited *slogAttrs, level int, message string, pairs []interface{}) *slogLine {
	if site == nil {
		if !hasTopic(inherited, pairs) {
			if style == mayChangeAttrs {
				message = constantMessage(message)
			}
			noteLineOfDependency(message, inherited, pairs)
			return nil
		}
		site = innermostUserSite()
	}
	line := enterLine(Current(), message, inherited.with("", pairs, style), false)
	line.pending = &pendingLine{site: site, level: slogLevel(level), style: style}
	return line
}

// dependencyLines has the hashes of the messages that are noted.
var dependencyLines table[bool]

// noteLineOfDependency describes a line that is not recorded, so that only a rule which could select it has a gap.
func noteLineOfDependency(message string, inherited *slogAttrs, pairs []interface{}) {
	const mostMessages = 1000
	const why = ", because it has no `topic`; give that dependency a logger with one, or narrow the rule with `topic:` or `src:`"
	hash := hashString(message)
	rec.Lock()
	isKnown := dependencyLines.get(hash)
	isFull := dependencyLines.size >= mostMessages
	if !isKnown && !isFull {
		dependencyLines.put(hash, true)
	}
	rec.Unlock()
	if isKnown {
		return
	}
	if isFull {
		noteUnseen("unseen_line.", "any further line of log/slog from a dependency"+why)
		return
	}
	message = startOf(privateCopy(message), maxTail)
	description := message + " "
	if inherited != nil {
		description += keysOf(inherited.pairs)
	}
	noteUnseen("unseen_line."+description+keysOf(pairs), "a dependency's line "+strconv.Quote(message)+why)
}

// keysOf returns "a= b= ".
func keysOf(pairs []interface{}) (text string) {
	for i := 0; i < len(pairs); i += 2 {
		text += privateCopy(pairs[i].(string)) + "= "
	}
	return text
}

func hasTopic(inherited *slogAttrs, pairs []interface{}) bool {
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i] == "topic" {
			return true
		}
	}
	return inherited.index("topic") >= 0
}

func innermostUserSite() *Site {
	for _, frame := range callStack() {
		if isUserFrame(frame) {
			return frameSite(frame)
		}
	}
	return &unknownSite
}

func recordLine(g *G, site *Site, level, message string, attrs *slogAttrs) {
	var peer interface{}
	topic := "log"
	args := make(Fields, 0, len(attrs.pairs))
	for i := 0; i < len(attrs.pairs); i += 2 {
		key, value := attrs.pairs[i], attrs.pairs[i+1]
		if text, _ := value.(string); key == "topic" && text != "" {
			topic = userTopic(text)
			continue
		}
		if _, isHidden := value.(hiddenPeer); isHidden {
			// A rule would take the serial number for another peer than the name in a printed line.
			peer, value = value, withheld
		} else if key == "peer" && !isIncomplete(value) {
			// Different peers can have the same replacement.
			peer = value
			noteShownPeer(peer)
		}
		args = append(args, key, value)
	}
	template := strings.ReplaceAll(strings.ReplaceAll(message, "{", "{{"), "}", "}}")
	emitIn(g, g.scopeOfLine(peer), site, "log", "msg", template, "args", args, "level", level, "topic", topic)
}

// userTopic keeps the program's lines apart from the notes that the analyzer recognizes by their topic.
func userTopic(topic string) string {
	switch topic {
	case "access", "arrival", "choice", "clock", "coverage", "go-race", "goroutine", "overtake", "panic", "printed",
		"rpc", "service", "size", "stack", "state", "test", "thread":
		return "app." + topic
	}
	return topic
}

func slogLevel(level int) string {
	switch {
	case level >= 8:
		return "error"
	case level >= 4:
		return "warn"
	case level >= 0:
		return "info"
	}
	return "debug"
}
