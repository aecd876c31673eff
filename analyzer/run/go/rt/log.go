// Records the program's calls of package log as events in the trace.

package rt

import (
	"fmt"
	"log"
	"os"
	"reflect"
	"strconv"
	"strings"
	"unsafe"
)

// TracedLogger stands in for the receiver of one call on a log.Logger.
type TracedLogger struct {
	site   *Site
	logger *log.Logger
}

func (s *Site) Logger(l *log.Logger) TracedLogger { return TracedLogger{s, l} }
func (s *Site) DefaultLogger() TracedLogger       { return TracedLogger{s, log.Default()} }

var discardField, hasDiscardField = reflect.TypeOf((*log.Logger)(nil)).Elem().FieldByName("isDiscard")

// discards reports whether the logger skips formatting. Logger.Writer would add a happens-before edge.
func (l TracedLogger) discards() bool {
	return hasDiscardField && *(*bool)(unsafe.Add(unsafe.Pointer(l.logger), discardField.Offset))
}

// recordText records a line of the program. The topic may be empty.
func (g *G) recordText(site *Site, level, topic, text string) {
	if isLean {
		g.omitEvent()
		return
	}
	if g.repeatsLine(text) {
		return
	}
	text = asTemplate(strings.TrimRight(text, "\n"))
	term, isNew := g.unrecordedTerm()
	rec.Lock()
	defer rec.Unlock()
	if isNew {
		defer g.Scope.restoreTerm(g.Scope.term)
		g.Scope.SetTerm(int64(term))
	}
	if topic == "" {
		g.emit(site, "log", "msg", text, "level", level)
	} else {
		g.emit(site, "log", "msg", text, "level", level, "topic", topic)
	}
}

// asTemplate keeps the double braces of a nested struct, which a reader would take for one escaped brace.
func asTemplate(text string) string {
	if strings.IndexByte(text, '{') < 0 && strings.IndexByte(text, '}') < 0 {
		return text // The usual case is quick.
	}
	if !strings.Contains(text, "{{") && !strings.Contains(text, "}}") {
		return text
	}
	return strings.ReplaceAll(strings.ReplaceAll(text, "{", "{{"), "}", "}}")
}

var writerField, hasWriterField = reflect.TypeOf((*log.Logger)(nil)).Elem().FieldByName("out")

// slogBridge is the writer of a logger from slog.NewLogLogger, or of the default one after slog.SetDefault.
type slogBridge interface{ PeerscopeHandler() interface{} }

// handler returns the handler of log/slog that the logger writes to, if any.
func (l TracedLogger) handler() interface{} {
	if !hasWriterField || slogPackage() == nil {
		return nil
	}
	// Without the logger's lock, only the type of the writer is safe to use.
	if _, ok := interfaceAt(writerField.Type, unsafe.Add(unsafe.Pointer(l.logger), writerField.Offset)).(slogBridge); !ok {
		return nil
	}
	bridge, ok := l.logger.Writer().(slogBridge)
	if !ok {
		return nil
	}
	return bridge.PeerscopeHandler()
}

// prefix returns what is kept of the logger's header, because it often names the worker. The rest is the time and the
// place, which an event has.
func (l TracedLogger) prefix() string {
	prefix, flags := l.logger.Prefix(), l.logger.Flags()
	isApart := flags&log.Lmsgprefix == 0 && flags&^log.LUTC != 0 // The rest stands between it and the message.
	if prefix != "" && isApart && !strings.HasSuffix(prefix, " ") {
		return prefix + " "
	}
	return prefix
}

// recordPrinted records a line that the logger is about to print.
func (l TracedLogger) recordPrinted(level, text string) {
	prefixed := l.prefix() + text
	if l.site == InDebug {
		notePrinted(strings.TrimSuffix(prefixed, "\n") + "\n")
		return
	}
	g := Current()
	if g.repeatsLine(text) {
		return
	}
	handler := l.handler()
	var attrs *slogAttrs
	if handler != nil {
		attrs = attrsOfHandler(handler, 0)
	}
	switch message := strings.TrimRight(text, "\n"); {
	case handler != nil && styleOf(handler) == mayChangeAttrs:
		line := enterLine(g, message, attrs, true)
		line.pending = &pendingLine{site: l.site, level: level, style: mayChangeAttrs}
		line.awaitsBridge = true
	case attrs != nil:
		recordLine(g, l.site, level, message, attrs)
	default:
		g.recordText(l.site, level, "", prefixed)
	}
	awaitEcho(g, text)
}

func (l TracedLogger) output(level, text string) string {
	l.recordPrinted(level, text)
	l.logger.Output(3, text)
	return text
}

func (l TracedLogger) exit(text string) {
	recordExit(l.site, 1, causeOther, strings.TrimRight(text, "\n"))
	os.Exit(1)
}

// Logger lets a file that does not import package log name its method Output.
type Logger = log.Logger

// LineLogger is a TracedLogger whose methods return the arguments of Logger.Output. The user's function calls that
// itself, because some writers count the frames up to the line that logs.
type LineLogger TracedLogger

func (l TracedLogger) Line() LineLogger { return LineLogger(l) }

func (l LineLogger) record(text string) (*Logger, int, string) {
	TracedLogger(l).recordPrinted("info", text)
	return l.logger, 1, text
}

func (l LineLogger) discard(format string, args []interface{}) (*Logger, int, string) {
	switch {
	case l.site == InDebug: // The debug function records its own arguments.
	case isLean:
		Current().omitEvent()
	default:
		Current().recordText(l.site, "debug", "", silentLine(format, args))
	}
	return l.logger, 1, ""
}

func (l LineLogger) Printf(format string, args ...interface{}) (*Logger, int, string) {
	if TracedLogger(l).discards() {
		return l.discard(format, args)
	}
	return l.record(fmt.Sprintf(format, args...))
}

func (l LineLogger) Print(args ...interface{}) (*Logger, int, string) {
	if TracedLogger(l).discards() {
		return l.discard("", args)
	}
	return l.record(fmt.Sprint(args...))
}

func (l LineLogger) Println(args ...interface{}) (*Logger, int, string) {
	if TracedLogger(l).discards() {
		return l.discard("", args)
	}
	return l.record(fmt.Sprintln(args...))
}

func outputForCaller(logger *Logger, depth int, text string) { logger.Output(depth+2, text) }

func (l TracedLogger) Print(args ...interface{})   { outputForCaller(l.Line().Print(args...)) }
func (l TracedLogger) Println(args ...interface{}) { outputForCaller(l.Line().Println(args...)) }
func (l TracedLogger) Printf(format string, args ...interface{}) {
	outputForCaller(l.Line().Printf(format, args...))
}

func (l TracedLogger) Fatal(args ...interface{})   { l.exit(l.output("error", fmt.Sprint(args...))) }
func (l TracedLogger) Fatalln(args ...interface{}) { l.exit(l.output("error", fmt.Sprintln(args...))) }
func (l TracedLogger) Fatalf(format string, args ...interface{}) {
	l.exit(l.output("error", fmt.Sprintf(format, args...)))
}

// describe follows no pointers, which could race.
func describe(out []byte, v reflect.Value) []byte {
	switch k := v.Kind(); {
	case k == reflect.Invalid, k == reflect.Pointer && v.IsNil():
		return append(out, "<nil>"...)
	case v.CanInt():
		return strconv.AppendInt(out, v.Int(), 10)
	case v.CanUint():
		return strconv.AppendUint(out, v.Uint(), 10)
	case v.CanFloat():
		return strconv.AppendFloat(out, v.Float(), 'g', -1, v.Type().Bits())
	case k == reflect.Bool:
		return strconv.AppendBool(out, v.Bool())
	case k == reflect.String:
		return append(out, v.String()...)
	case k == reflect.Interface:
		return describe(out, v.Elem())
	case k == reflect.Slice, k == reflect.Array:
		return append(strconv.AppendInt(append(out, "[len "...), int64(v.Len()), 10), ']')
	case k == reflect.Struct:
		out = append(out, '{')
		for i := 0; i < v.NumField() && len(out) < maxText; i++ {
			if i > 0 {
				out = append(out, ' ')
			}
			out = describe(out, v.Field(i))
		}
		return append(out, '}')
	}
	return append(out, "<"+v.Type().String()+">"...)
}
