// Decides what the trace gets of a line of log/slog, which a handler may redact.
//
// The overlay reports what a handler of the standard library prints, after all other handlers and ReplaceAttr. A line that
// gets there is recorded as printed. Any other line keeps its texts only if its handler is known to change nothing.

package rt

import (
	"reflect"
	"strconv"
	"unsafe"
)

// handlerStyle says what a handler does with an attribute. The overlay has the same numbers.
type handlerStyle int

const (
	printsText handlerStyle = iota
	printsJSON
	mayChangeAttrs
)

func styleOf(handler interface{}) handlerStyle {
	// The overlay cannot name this type, which Go has only since 1.24.
	if handler != nil && reflect.TypeOf(handler).String() == "slog.discardHandler" {
		return printsText
	}
	return handlerStyle(slogPackage().Style(handler))
}

// withheld stands for a text that a handler might have redacted.
const withheld = "<not printed>" + notRead

// pendingLine is a line that waits for its handlers.
type pendingLine struct {
	site  *Site
	level string
	style handlerStyle
	// printed is nil until a handler has printed the line, with that message.
	printed *slogAttrs
	message string
}

// Formatted adds what a handler of the standard library has formatted to what it had. There is a text for each value.
func (slogHooks) Formatted(attrs interface{}, isJSON bool, pairs []interface{}, texts []string) interface{} {
	style := printsText
	if isJSON {
		style = printsJSON
	}
	next := asSlogAttrs(attrs).with("", nil, style)
	for i, text := range texts {
		next.set(pairs[2*i].(string), printedValue(pairs[2*i+1], text, style))
	}
	return next
}

// printedValue is attributeValue for a value that a handler has printed as this text.
func printedValue(value interface{}, text string, style handlerStyle) interface{} {
	read := attributeValue(value, style)
	// The text of any other type can have addresses, which differ from run to run.
	if !isIncomplete(read) || !hasOwnFormat(reflect.TypeOf(value)) {
		return read
	}
	if unquoted, err := strconv.Unquote(text); err == nil {
		text = unquoted
	}
	return incomplete(stringAsText(text), maxContentBytes)
}

// Printed is called when a handler of the standard library is about to write a record.
func (slogHooks) Printed(mark *struct{}, message string, attrs interface{}) {
	line := currentLine()
	if origin := (*recordOrigin)(unsafe.Pointer(mark)); origin != nil && origin.line != nil {
		line = origin.line
	}
	rec.Lock()
	for line != nil && line.original != nil {
		line = line.original
	}
	isFirst := line != nil && line.pending != nil && line.pending.printed == nil
	if isFirst {
		line.pending.printed = asSlogAttrs(attrs)
		line.pending.message = message
	}
	// The goroutine of the line records it, at the latest when its handler returns.
	isOwn := isFirst && line.g == knownTask()
	rec.Unlock()
	if isOwn {
		line.record()
	}
}

// record adds a pending line to the trace.
func (line *slogLine) record() {
	rec.Lock()
	pending := line.pending
	line.pending = nil
	rec.Unlock()
	if pending == nil {
		return
	}
	message, attrs := line.message, line.attrs
	switch {
	case pending.printed != nil:
		message, attrs = pending.message, attrs.asPrinted(pending.printed)
		if message != line.message {
			noteSecrets()
		}
	case pending.style == mayChangeAttrs:
		message, attrs = constantMessage(message), attrs.withoutTexts()
	}
	recordLine(line.g, pending.site, pending.level, message, attrs)
	// The level may be disabled, so what the goroutine prints next need not be this line.
	latestLog = -1
}

// asPrinted returns the printed attributes, and the keys of the given ones that a handler has removed.
func (given *slogAttrs) asPrinted(printed *slogAttrs) *slogAttrs {
	result := given.with("", nil, printsText)
	for i := 0; i < len(result.pairs); i += 2 {
		value := result.pairs[i+1]
		switch at := printed.index(result.pairs[i].(string)); {
		case result.pairs[i] == "topic":
			// It is meant for us, so a handler may well remove it.
		case at < 0:
			result.pairs[i+1] = withoutText(value)
		case printed.pairs[at+1] != value:
			noteSecrets()
			result.pairs[i+1] = asReplacement(printed.pairs[at+1])
		}
	}
	for i := 0; i < len(printed.pairs); i += 2 {
		if key := printed.pairs[i].(string); result.index(key) < 0 {
			result.set(key, printed.pairs[i+1])
		}
	}
	return result
}

// asReplacement marks a value so that no rule compares it, because different values can have the same replacement.
func asReplacement(value interface{}) interface{} {
	if isIncomplete(value) {
		return value
	}
	return incomplete(formatLine("", []interface{}{value}, false), maxContentBytes)
}

func (a *slogAttrs) withoutTexts() *slogAttrs {
	result := a.with("", nil, printsText)
	for i := 0; i < len(result.pairs); i += 2 {
		key, value := result.pairs[i], result.pairs[i+1]
		if key == "topic" || key == "peer" && isShownPeer(value) {
			continue
		}
		result.pairs[i+1] = withoutText(value)
		if key == "peer" && result.pairs[i+1] == withheld && !isIncomplete(value) {
			result.pairs[i+1] = hiddenPeer{value}
		}
	}
	return result
}

// withoutText keeps only a value that is too small to be a secret.
func withoutText(value interface{}) interface{} {
	switch v := value.(type) {
	case nil, bool:
		return value
	case int64:
		if -smallNumbers < v && v < smallNumbers {
			return value
		}
	case uint64:
		if v < smallNumbers {
			return value
		}
	}
	noteSecrets()
	return withheld
}

// afterConstants is a variable without an initial value. The linker puts those after the code and the constants.
var afterConstants byte

// constantMessage returns a message that is a constant of the program. A handler might have redacted any other.
func constantMessage(message string) string {
	at := uintptr(unsafe.Pointer(unsafe.StringData(message)))
	code := reflect.ValueOf(noteSecrets).Pointer()
	if message == "" || code < at && at < uintptr(unsafe.Pointer(&afterConstants)) {
		return message
	}
	noteSecrets()
	noteUnseen("unseen_lines", "the computed messages of log/slog that a handler may redact; use a constant message with attributes")
	return withheld
}
