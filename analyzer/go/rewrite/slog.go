// Adds hooks to package log/slog, so that the trace gets its lines with their attributes. The calls stay as they are:
// handlers see the same stack, and calls through an interface or a method value are recorded too.

package main

import (
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// slogEdits are pairs of an anchor and the text that follows it. The lines keep their numbers.
var slogEdits = [][2]string{
	{`^package slog\b`, `; import _ "unsafe"`},
	{`^type Logger struct \{`, ` peerscope *peerscopeAttrs;`},
	{`^func \(l \*Logger\) With\(args \.\.\.any\)(?s:.*?)c := l\.clone\(\)`, `; c.peerscope = l.peerscope.with("", args, nil)`},
	{`^func \(l \*Logger\) WithGroup\(name string\)(?s:.*?)c := l\.clone\(\)`, `; c.peerscope = l.peerscope.with(name+".", nil, nil)`},
	{`^func \(l \*Logger\) log\(.*level Level, msg string, args \.\.\.any\) \{`, ` l.peerscope.record(level, msg, args, nil);`},
	{`^func \(l \*Logger\) logAttrs\(.*level Level, msg string, attrs \.\.\.Attr\) \{`, ` l.peerscope.record(level, msg, nil, attrs);`},
}

const slogHooks = `
//go:linkname peerscopeHooks peerscope.slog
var peerscopeHooks any

type peerscopeRecorder interface {
	Site(pc uintptr) any
	Value(value any, isLogValuer bool) any
	Line(site any, level int, msg string, pairs []any)
}

// peerscopeAttrs has alternating keys and values. The key of an attribute in a group is "group.key".
type peerscopeAttrs struct {
	prefix string
	pairs  []any
}

func (p *peerscopeAttrs) with(prefix string, args []any, attrs []Attr) *peerscopeAttrs {
	if peerscopeHooks == nil {
		return nil
	}
	next := &peerscopeAttrs{prefix: prefix}
	if p != nil {
		next.prefix, next.pairs = p.prefix+prefix, append(next.pairs, p.pairs...)
	}
	next.add(next.prefix, argsToAttrSlice(args))
	next.add(next.prefix, attrs)
	return next
}

func (p *peerscopeAttrs) add(prefix string, attrs []Attr) {
	for _, a := range attrs {
		switch kind := a.Value.Kind(); {
		case kind == KindGroup && a.Key == "":
			p.add(prefix, a.Value.Group())
		case kind == KindGroup:
			p.add(prefix+a.Key+".", a.Value.Group())
		case a.Key != "":
			p.set(prefix+a.Key, peerscopeHooks.(peerscopeRecorder).Value(a.Value.Any(), kind == KindLogValuer))
		}
	}
}

func (p *peerscopeAttrs) set(key string, value any) {
	for i := 0; i < len(p.pairs); i += 2 {
		if p.pairs[i] == key {
			p.pairs[i+1] = value
			return
		}
	}
	p.pairs = append(p.pairs, key, value)
}

func (p *peerscopeAttrs) record(level Level, msg string, args []any, attrs []Attr) {
	if hooks, ok := peerscopeHooks.(peerscopeRecorder); ok {
		var pc [1]uintptr
		runtime.Callers(4, pc[:])
		if site := hooks.Site(pc[0]); site != nil {
			hooks.Line(site, int(level), msg, p.with("", args, attrs).pairs)
		}
	}
}
`

// hookSlog adds the file that declares slog.Logger, with the hooks, to files.
func hookSlog(goroot string, files map[string][]byte) {
	path := filepath.Join(goroot, "src/log/slog/logger.go")
	source, _ := os.ReadFile(path)
	for _, edit := range slogEdits {
		anchor := regexp.MustCompile("(?m)" + edit[0])
		if !anchor.Match(source) {
			return
		}
		source = anchor.ReplaceAll(source, []byte("${0}"+edit[1]))
	}
	files[path] = append(source, slogHooks...)
}

// isSlogLine reports whether a function or method of package log/slog writes a line.
func isSlogLine(object types.Object) bool {
	if object == nil || object.Pkg() == nil || object.Pkg().Path() != "log/slog" {
		return false
	}
	return listed("Debug Info Warn Error Log LogAttrs", strings.TrimSuffix(object.Name(), "Context"))
}
