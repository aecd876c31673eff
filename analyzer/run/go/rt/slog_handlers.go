// Follows the attributes of log/slog through handlers, and records the lines that a program passes to a handler itself.
//
// Any type can be a handler, so a table has the attributes of those that the program has used directly.

package rt

import (
	"reflect"
	"unsafe"
)

// slogAttrs has what a logger or a handler adds to each line. It never changes. Nil has nothing.
type slogAttrs struct {
	prefix string // The open groups, as in "group.".
	pairs  Fields
	// isDetached means that the handler has returned itself for them, and so cannot be told from one without them.
	isDetached bool
}

// with opens a group unless that is empty, and adds alternating keys and values.
func (a *slogAttrs) with(group string, pairs []interface{}, style handlerStyle) *slogAttrs {
	next := &slogAttrs{}
	if a != nil {
		next.prefix = a.prefix
		next.isDetached = a.isDetached
		next.pairs = make(Fields, 0, len(a.pairs)+len(pairs))
		for _, item := range a.pairs {
			next.pairs = push(next.pairs, item)
		}
	}
	if group != "" {
		next.prefix += group + "."
	}
	for i := 0; i < len(pairs); i += 2 {
		next.set(next.prefix+pairs[i].(string), attributeValue(pairs[i+1], style))
	}
	return next
}

func (a *slogAttrs) set(key string, value interface{}) {
	if at := a.index(key); at >= 0 {
		a.pairs[at+1] = value
		return
	}
	a.pairs = push(push(a.pairs, interface{}(key)), value)
}

// index returns -1 if there is no such key.
func (a *slogAttrs) index(key string) int {
	for i := 0; a != nil && i < len(a.pairs); i += 2 {
		if a.pairs[i] == key {
			return i
		}
	}
	return -1
}

// derive returns the attributes of the handler to, which WithAttrs or WithGroup of the handler from has returned.
func (a *slogAttrs) derive(from, to interface{}, group string, pairs []interface{}) *slogAttrs {
	next := a.with(group, pairs, styleOf(to))
	next.isDetached = next.isDetached || dataWord(from) == dataWord(to)
	return next
}

// knownHandler keeps its handler alive, so that no other gets the address.
type knownHandler struct {
	handler interface{}
	attrs   *slogAttrs
}

const (
	maxKnownHandlers = 1 << 16
	maxHandlerDepth  = 4
)

var knownHandlers table[knownHandler] // By the address of the handler.

func rememberHandler(handler interface{}, attrs *slogAttrs) {
	if attrs == nil {
		return
	}
	if attrs.isDetached {
		noteUnseenFields(attrs.pairs, nil, "a handler returns itself from WithAttrs; pass it with each line")
		return
	}
	key := addressKey(dataWord(handler))
	rec.Lock()
	hasRoom := knownHandlers.size < maxKnownHandlers || knownHandlers.get(key).attrs != nil
	if hasRoom {
		knownHandlers.put(key, knownHandler{handler, attrs})
	}
	rec.Unlock()
	if !hasRoom {
		noteUnseenFields(attrs.pairs, nil, "the program has too many handlers; log through the methods of slog.Logger")
	}
}

// attrsOfHandler returns the attributes of a handler, or else of one that it wraps.
func attrsOfHandler(handler interface{}, depth int) *slogAttrs {
	rec.Lock()
	attrs := knownHandlers.get(addressKey(dataWord(handler))).attrs
	isAnyKnown := knownHandlers.size > 0
	rec.Unlock()
	if attrs != nil || !isAnyKnown || handler == nil || depth == maxHandlerDepth {
		return attrs
	}
	for _, inner := range wrappedHandlers(handler) {
		if attrs := attrsOfHandler(inner, depth+1); attrs != nil {
			return attrs
		}
	}
	return nil
}

// wrappedHandlers returns the handlers in the fields of a handler.
func wrappedHandlers(handler interface{}) (inner []interface{}) {
	t, at := unbox(handler)
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
		at = *(*unsafe.Pointer)(at)
	}
	if t.Kind() != reflect.Struct || at == nil {
		return nil
	}
	for i := 0; i < t.NumField(); i++ {
		field := t.Field(i)
		first := unsafe.Add(at, field.Offset)
		count := 1
		element := field.Type
		if element.Kind() == reflect.Slice {
			first, count = elementsAt(element, first)
			element = element.Elem()
		}
		for n := 0; n < count && element.PkgPath() == "log/slog" && element.Name() == "Handler"; n++ {
			inner = push(inner, interfaceAt(element, unsafe.Add(first, uintptr(n)*element.Size())))
		}
	}
	return inner
}

// slogHandler is slog.Handler, whose types this package cannot name.
type slogHandler[Context, Record, Attr, Handler any] interface {
	Handle(Context, Record) error
	WithAttrs([]Attr) Handler
	WithGroup(string) Handler
}

// TracedHandler stands in for the receiver of one call on a slog.Handler.
type TracedHandler[Context, Record, Attr, Handler any] struct {
	site    *Site
	handler slogHandler[Context, Record, Attr, Handler]
}

func SlogHandler[C, R, A, H any](site *Site, handler slogHandler[C, R, A, H]) TracedHandler[C, R, A, H] {
	return TracedHandler[C, R, A, H]{site, handler}
}

func (t TracedHandler[C, R, A, H]) WithAttrs(attrs []A) H {
	if slogPackage() == nil {
		return t.handler.WithAttrs(attrs)
	}
	// The handler owns the slice, and may change it.
	pairs := slogPackage().Pairs(attrs)
	next := t.handler.WithAttrs(attrs)
	if len(pairs) > 0 {
		rememberHandler(next, attrsOfHandler(t.handler, 0).derive(t.handler, next, "", pairs))
	}
	return next
}

func (t TracedHandler[C, R, A, H]) WithGroup(name string) H {
	next := t.handler.WithGroup(name)
	if slogPackage() != nil && name != "" {
		rememberHandler(next, attrsOfHandler(t.handler, 0).derive(t.handler, next, name, nil))
	}
	return next
}

func (t TracedHandler[C, R, A, H]) Handle(ctx C, record R) error {
	if slogPackage() != nil {
		defer beginHandling(t.site, t.handler, record).end()
	}
	return t.handler.Handle(ctx, record)
}

// beginHandling begins a line, unless a logger or an outer handler already has.
func beginHandling(call *Site, handler, record interface{}) *slogLine {
	mark, pc, level, message, pairs := slogPackage().Open(record)
	origin := (*recordOrigin)(unsafe.Pointer(mark))
	attrs := attrsOfHandler(handler, 0)
	line := currentLine()
	if origin != nil && origin.line != nil {
		line = origin.line
	}
	if line != nil {
		noteUnseenFields(pairs, line.attrs, addedByHandler)
		if attrs != nil {
			noteUnseenFields(attrs.pairs, line.attrs, addedByHandler)
		}
		// A handler may have passed the record to another goroutine.
		passed := enterLine(Current(), message, line.attrs, true)
		passed.original = line
		return passed
	}
	site := call
	if pc != 0 {
		site = slogSite(pc)
	}
	line = beginLine(site, styleOf(handler), attrs, level, message, pairs)
	if line != nil && origin != nil {
		origin.line = line
		if origin.isAtCall {
			rememberCall(pc, line)
		}
	}
	line.expectEcho()
	return line
}

const addedByHandler = "a handler adds it, which a disabled line does not reach; pass it with the line, or to Logger.With"

// SlogEnabled is called with the result of each call of Enabled with which the program decides whether to log.
func SlogEnabled(isEnabled bool) bool {
	if !isEnabled {
		noteUnseen("unseen_lines", "the lines of log/slog that the program skips, because Enabled returns false; enable all levels in tests")
	}
	return isEnabled
}

// UsesSlog is called for each file of the program that imports log/slog.
func UsesSlog() {
	if slogPackage() == nil {
		noteUnseen("unseen_lines", "all lines of log/slog, because this Go's copy of it cannot be edited; use a supported Go that is installed, not downloaded by the go command")
	}
}

// noteUnseenFields is noteUnseen for each key of pairs that recorded lacks.
func noteUnseenFields(pairs []interface{}, recorded *slogAttrs, why string) {
	for i := 0; i < len(pairs); i += 2 {
		key := pairs[i].(string)
		if recorded.index(key) < 0 {
			noteUnseen("unseen_field."+key, "the attribute `"+key+"` of some lines of log/slog, because "+why)
		}
	}
}

var unseenNotes table[bool] // By the hash of their key.

// noteUnseen adds metadata, once for each key. The analyzer makes it a gap of each rule that could be about it.
func noteUnseen(key, text string) {
	rec.Lock()
	defer rec.Unlock()
	if rec.open && !unseenNotes.get(hashString(key)) {
		unseenNotes.put(hashString(key), true)
		rec.meta(key, text)
	}
}
