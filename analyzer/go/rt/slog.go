// Records the program's calls of package log/slog, at every level. The attributes `topic` and `peer` give a line its
// topic and its peer.

package rt

import (
	"path/filepath"
	"reflect"
	"runtime"
	"strconv"
	"strings"
	"time"
	"unsafe"
)

// slogHooks has the methods that the overlay of log/slog calls. Importing slog would link it into every program.
type slogHooks struct{}

//go:linkname installedSlogHooks peerscope.slog
var installedSlogHooks interface{}

func init() {
	if Enabled() {
		installedSlogHooks = slogHooks{}
	}
}

var slogSites table[*Site] // By return address.

// Site returns the line of a call, or nil if it is in a dependency.
func (slogHooks) Site(pc uintptr) interface{} {
	rec.Lock()
	site := slogSites.get(uint64(pc))
	if g := knownTask(); g != nil && g.deferredAt != nil {
		site = g.deferredAt
	}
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

// Value converts the value of an attribute. It calls no method of the program, which could deadlock or have effects.
func (slogHooks) Value(value interface{}, isLogValuer bool) interface{} {
	if t, ok := value.(time.Time); ok {
		return t.UTC().Format(time.RFC3339Nano)
	}
	switch v := reflect.ValueOf(value); {
	case value == nil:
		return nil
	case isLogValuer: // Its method may be there to hide a secret.
		return "<" + v.Type().String() + ">"
	case v.CanInt():
		return v.Int()
	case v.CanUint():
		return v.Uint()
	case v.CanFloat():
		return v.Float()
	case v.Kind() == reflect.Bool:
		return v.Bool()
	case v.Kind() == reflect.String:
		return v.String()
	case isEncoded(v):
		return bytesAsText(unsafe.String((*byte)(v.UnsafePointer()), v.Len()))
	case isPlainError(v):
		return value.(error).Error()
	case isSimulated && !raceEnabled:
		return string(contentsOf(v))
	default:
		return string(describe(nil, v))
	}
}

// bytesAsText escapes what is not printable, so that different bytes stay different.
func bytesAsText(bytes string) string {
	if len(bytes) > maxText {
		bytes = bytes[:maxText+1]
	}
	quoted := strconv.Quote(privateCopy(bytes))
	return quoted[1 : len(quoted)-1]
}

// isPlainError reports whether v comes from errors.New or fmt.Errorf, and so only holds its text.
func isPlainError(v reflect.Value) bool {
	switch v.Type().String() {
	case "*errors.errorString", "*fmt.wrapError", "*fmt.wrapErrors":
		return !strings.Contains(v.Type().Elem().PkgPath(), "/")
	}
	return false
}

// Line records a line with alternating keys and values.
func (slogHooks) Line(site interface{}, level int, msg string, pairs []interface{}) {
	var peer interface{}
	topic, args := "log", make(Fields, 0, len(pairs))
	for i := 0; i < len(pairs); i += 2 {
		key, value := pairs[i], pairs[i+1]
		if text, _ := value.(string); key == "topic" && text != "" {
			topic = userTopic(text)
			continue
		}
		if key == "peer" {
			peer = value
		}
		args = append(args, key, value)
	}
	template := strings.ReplaceAll(strings.ReplaceAll(msg, "{", "{{"), "}", "}}")
	g := Current()
	emitIn(g, g.scopeOfLine(peer), site.(*Site), "log", "msg", template, "args", args, "level", slogLevel(level), "topic", topic)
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
