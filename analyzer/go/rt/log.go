// Lines of package log and of debug functions such as DPrintf.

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
	Current().Emit(site, "log", "msg", strings.TrimRight(text, "\n"), "level", level)
}

func (l TracedLogger) output(level, text string) string {
	logLine(l.site, level, text)
	l.logger.Output(3, text)
	return text
}

func (l TracedLogger) exit(text string) {
	recordExit(l.site, 1, strings.TrimRight(text, "\n"))
	os.Exit(1)
}

func (l TracedLogger) Printf(format string, args ...interface{}) {
	if l.discards() {
		logLine(l.site, "debug", formatPassively(format, args))
	} else {
		l.output("info", fmt.Sprintf(format, args...))
	}
}

func (l TracedLogger) Print(args ...interface{}) {
	if l.discards() {
		logLine(l.site, "debug", formatPassively("", args))
	} else {
		l.output("info", fmt.Sprint(args...))
	}
}

func (l TracedLogger) Println(args ...interface{}) {
	if l.discards() {
		logLine(l.site, "debug", formatPassively("", args))
	} else {
		l.output("info", fmt.Sprintln(args...))
	}
}

func (l TracedLogger) Fatal(args ...interface{})   { l.exit(l.output("error", fmt.Sprint(args...))) }
func (l TracedLogger) Fatalln(args ...interface{}) { l.exit(l.output("error", fmt.Sprintln(args...))) }
func (l TracedLogger) Fatalf(format string, args ...interface{}) {
	l.exit(l.output("error", fmt.Sprintf(format, args...)))
}

var sitesByPC table[*Site]

// DebugLine is called on entry to a debug function, and records the line even if that is switched off.
func DebugLine(format string, args []interface{}) {
	var pc [1]uintptr
	runtime.Callers(3, pc[:])
	rec.Lock()
	site := sitesByPC.get(uint64(pc[0]))
	rec.Unlock()
	if site == nil {
		frame, _ := runtime.CallersFrames([]uintptr{pc[0]}).Next()
		site = frameSite(frame)
		rec.Lock()
		sitesByPC.put(uint64(pc[0]), site)
		rec.Unlock()
	}
	logLine(site, "debug", formatPassively(format, args))
}

// formatPassively formats a line that the program itself may never format. Unlike fmt, it calls no
// methods and follows no pointers, which could deadlock or race. It treats every verb as %v.
func formatPassively(format string, args []interface{}) string {
	out := make([]byte, 0, 256)
	for i := 0; i < len(format); i++ {
		if format[i] != '%' {
			out = append(out, format[i])
			continue
		}
		for i++; i < len(format) && strings.IndexByte("+-# .0123456789", format[i]) >= 0; {
			i++
		}
		if i == len(format) || format[i] == '%' || len(args) == 0 {
			out = append(out, '%')
		} else {
			out, args = describe(out, reflect.ValueOf(args[0])), args[1:]
		}
	}
	for _, arg := range args {
		if len(out) > 0 {
			out = append(out, ' ')
		}
		out = describe(out, reflect.ValueOf(arg))
	}
	return string(out)
}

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
