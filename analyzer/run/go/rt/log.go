// Records the program's calls of package log, and of debug functions such as DPrintf, as events in the trace.

package rt

import (
	"fmt"
	"log"
	"os"
	"reflect"
	"runtime"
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

func logLine(site *Site, level, text string) {
	if g := Current(); isLean {
		g.omitEvent()
	} else if !g.repeatsLine(text) {
		g.Emit(site, "log", "msg", strings.TrimRight(text, "\n"), "level", level)
	}
}

var writerField, hasWriterField = reflect.TypeOf((*log.Logger)(nil)).Elem().FieldByName("out")

// slogBridge is the writer of a logger from slog.NewLogLogger, or of the default one after slog.SetDefault.
type slogBridge interface{ PeerscopeHandler() interface{} }

// handlerAttrs returns the attributes of the handler of log/slog that the logger writes to, if any.
func (l TracedLogger) handlerAttrs() *slogAttrs {
	if !hasWriterField {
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
	return attrsOfHandler(bridge.PeerscopeHandler(), 0)
}

// recordPrinted records a line that the logger is about to print.
func (l TracedLogger) recordPrinted(level, text string) {
	g := Current()
	if g.repeatsLine(text) {
		return
	}
	if attrs := l.handlerAttrs(); attrs != nil {
		recordLine(g, l.site, level, strings.TrimRight(text, "\n"), attrs)
	} else {
		logLine(l.site, level, text)
	}
	awaitEcho(g, text)
}

func (l TracedLogger) output(level, text string) string {
	l.recordPrinted(level, text)
	l.logger.Output(3, text)
	return text
}

func (l TracedLogger) exit(text string) {
	recordExit(l.site, 1, strings.TrimRight(text, "\n"))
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
	logPassively(l.site, format, args)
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

var sitesByCallers table[*Site]

// framePointer returns the frame of its caller.
func framePointer() *stackFrame

type stackFrame struct {
	caller   *stackFrame
	returnTo uint64
}

// LogFrom sets the line of the goroutine's calls of debug functions, until it is called with nil.
func LogFrom(site *Site) { Current().deferredAt = site }

// DebugLine is called on entry to a debug function, and records the line even if that is switched off.
func DebugLine(format string, args []interface{}) {
	if site := Current().deferredAt; site != nil {
		logPassively(site, format, args)
		return
	}
	// Three return addresses reach the call of the debug function, even through a method wrapper.
	key := uint64(0)
	for frame, depth := framePointer(), 0; frame != nil && depth < 3; frame, depth = frame.caller, depth+1 {
		key = key*0x9e3779b97f4a7c15 + frame.returnTo
	}
	rec.Lock()
	site := sitesByCallers.get(key)
	rec.Unlock()
	if site == nil {
		pc := make([]uintptr, 1)
		runtime.Callers(3, pc)
		frame, _ := runtime.CallersFrames(pc).Next()
		site = frameSite(frame)
		rec.Lock()
		sitesByCallers.put(key, site)
		rec.Unlock()
	}
	logPassively(site, format, args)
}

// WithPrefix returns the format with the prefix that its debug function adds, if the caller has passed the arguments of
// both. Otherwise the function supplies those of the prefix itself.
func WithPrefix(prefix, format string, args int) string {
	whole := prefix + format
	if verbs := strings.Count(whole, "%") - 2*strings.Count(whole, "%%"); verbs == args {
		return whole
	}
	return format
}

// logPassively records a line that the program itself may never format. Unlike fmt, it calls no
// methods, which could deadlock. It treats nearly every verb as %v or %+v.
func logPassively(site *Site, format string, args []interface{}) {
	if isLean {
		Current().omitEvent()
		return
	}
	out := make([]byte, 0, 256)
	for i := 0; i < len(format); i++ {
		if format[i] != '%' {
			out = append(out, format[i])
			continue
		}
		hasNames := false
		for i++; i < len(format) && strings.IndexByte("+-# .0123456789", format[i]) >= 0; i++ {
			hasNames = hasNames || format[i] == '+' || format[i] == '#'
		}
		if i == len(format) || format[i] == '%' || len(args) == 0 {
			out = append(out, '%')
		} else {
			out, args = describeArgument(out, format[i], hasNames, args[0]), args[1:]
		}
	}
	for _, arg := range args {
		if len(out) > 0 {
			out = append(out, ' ')
		}
		out = describeArgument(out, 'v', false, arg)
	}
	logLine(site, "debug", unsafe.String(unsafe.SliceData(out), len(out)))
}

func describeArgument(out []byte, verb byte, hasNames bool, arg interface{}) []byte {
	switch v := reflect.ValueOf(arg); {
	case verb == 'T' && v.IsValid():
		return append(out, v.Type().String()...)
	case values == nil || raceEnabled || verb == 'p':
		return describeFields(out, v, hasNames)
	default:
		return append(out, contentsOf(v)...)
	}
}

// describe follows no pointers, which could race.
func describe(out []byte, v reflect.Value) []byte { return describeFields(out, v, false) }

// describeFields is describe, optionally with the names of the fields of structs.
func describeFields(out []byte, v reflect.Value, hasNames bool) []byte {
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
		return describeFields(out, v.Elem(), hasNames)
	case k == reflect.Slice, k == reflect.Array:
		return append(strconv.AppendInt(append(out, "[len "...), int64(v.Len()), 10), ']')
	case k == reflect.Struct:
		out = append(out, '{')
		for i := 0; i < v.NumField() && len(out) < maxText; i++ {
			if i > 0 {
				out = append(out, ' ')
			}
			if hasNames {
				out = append(append(out, v.Type().Field(i).Name...), ':')
			}
			out = describeFields(out, v.Field(i), hasNames)
		}
		return append(out, '}')
	}
	return append(out, "<"+v.Type().String()+">"...)
}
