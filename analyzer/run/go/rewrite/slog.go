// Adds hooks to package log/slog, so that the trace gets its lines with their attributes. The calls of a Logger stay as
// they are: handlers see the same stack, and calls through an interface or a method value are recorded too. Any type
// can be a handler, so the program's own calls of a handler are rewritten instead.

package main

import (
	"go/ast"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// slogEdits has, for each file, pairs of an anchor and its replacement. The lines keep their numbers.
var slogEdits = map[string][][2]string{
	"logger.go": {
		{`^package slog\b`, `$0; import _ "unsafe"`},
		{`^type Logger struct \{`, `$0 peerscope any;`},
		{`return &Logger\{handler: h`, `$0, peerscope: peerscopeNew(h)`},
		{`c\.handler = l\.handler\.WithAttrs\(.*\)`, `$0; c.peerscopeWith(l, "", args)`},
		{`c\.handler = l\.handler\.WithGroup\(name\)`, `$0; c.peerscopeWith(l, name, nil)`},
		{`^func \(l \*Logger\) log\(.*level Level, msg string, args \.\.\.any\) \{`, `$0 defer peerscopeEnd(l.peerscopeBegin(level, msg, args, nil));`},
		{`^func \(l \*Logger\) logAttrs\(.*level Level, msg string, attrs \.\.\.Attr\) \{`, `$0 defer peerscopeEnd(l.peerscopeBegin(level, msg, nil, attrs));`},
		{`^func \(w \*handlerWriter\) Write\(buf \[\]byte\).* \{`, `$0 defer peerscopeEnd(w.peerscopeBegin(buf));`},
		{`^func \(l \*Logger\) Handler\(\) Handler \{`, `$0 l.peerscopeHandler();`},
		// Only the handlers that a logger gives out need to be remembered.
		{`l\.Handler\(\)\.(Enabled|Handle)\(`, `l.handler.${1}(`},
		{`\z`, slogHooks},
	},
	"handler.go": {
		{`^type commonHandler struct \{`, `$0 peerscope any;`},
		{`return &commonHandler\{`, `$0 peerscope: h.peerscope,`},
		{`^type handleState struct \{`, `$0 peerscope peerscopeFormatted;`},
		{`state := h2\.newHandleState\(.*\)`, `$0; defer state.peerscopeKeep(h2)`},
		{`state\.appendAttr\(String\(key, msg\)\)`, `state.peerscope = peerscopeFormatted{}; $0; r.Message = state.peerscopeMessage()`},
		{`state\.appendNonBuiltIns\(r\)`, `state.peerscope = peerscopeFormatted{}; $0; state.peerscopePrinted(r)`},
		{`s\.openGroup\(a\.Key\)`, `$0; defer s.peerscopeSetGroups(s.peerscope.groups); s.peerscope.groups += a.Key + "."`},
		{`s\.appendValue\(a\.Value\)`, `peerscopeStart := len(*s.buf); $0; s.peerscopeAdd(a, peerscopeStart)`},
	},
	"record.go": {
		{`^type Record struct \{`, `$0 peerscope *struct{};`},
		{`^func NewRecord\(.*pc uintptr\) Record \{\s*return Record\{`, `$0 peerscope: peerscopeMark(pc),`},
	},
}

// slogHooks is the counterpart of slog.go and slog_printed.go in the runtime, which explain each method.
const slogHooks = `
//go:linkname peerscopeHooks peerscope.slog
var peerscopeHooks any

//go:linkname peerscopeInstalled peerscope.slogExports
var peerscopeInstalled any

func init() { peerscopeInstalled = peerscopeExports{} }

type peerscopeRecorder interface {
	New(handler any) any
	With(attrs, from, to any, group string, pairs []any) any
	Handler(handler, attrs any)
	Hidden(valuer any) any
	Begin(pc uintptr, handler, attrs any, level int, message string, pairs []any) any
	BeginBridged(handler any, message string) any
	End(line any)
	Mark(pc uintptr) *struct{}
	Formatted(attrs any, isJSON bool, pairs []any, texts []string) any
	Printed(mark *struct{}, message string, attrs any)
}

type peerscopeExports struct{}

func (peerscopeExports) Pairs(attrs any) []any { return peerscopePairs(nil, "", attrs.([]Attr)) }

func (peerscopeExports) NilValuer() any { return (*LogValuer)(nil) }

func (peerscopeExports) Style(handler any) int {
	const printsText, printsJSON, mayChangeAttrs = 0, 1, 2
	switch h := handler.(type) {
	case *defaultHandler:
		return printsText
	case *TextHandler:
		if h.opts.ReplaceAttr == nil {
			return printsText
		}
	case *JSONHandler:
		if h.opts.ReplaceAttr == nil {
			return printsJSON
		}
	}
	return mayChangeAttrs
}

func (peerscopeExports) Open(record any) (*struct{}, uintptr, int, string, []any) {
	r := record.(Record)
	pairs := peerscopePairs(nil, "", r.front[:r.nFront])
	return r.peerscope, r.PC, int(r.Level), r.Message, peerscopePairs(pairs, "", r.back)
}

func peerscopePairs(pairs []any, prefix string, attrs []Attr) []any {
	for _, a := range attrs {
		switch kind := a.Value.Kind(); {
		case kind == KindGroup && a.Key == "":
			pairs = peerscopePairs(pairs, prefix, a.Value.Group())
		case kind == KindGroup:
			pairs = peerscopePairs(pairs, prefix+a.Key+".", a.Value.Group())
		case a.Key == "":
		case kind == KindLogValuer:
			pairs = append(pairs, prefix+a.Key, peerscopeHooks.(peerscopeRecorder).Hidden(a.Value.Any()))
		default:
			pairs = append(pairs, prefix+a.Key, a.Value.Any())
		}
	}
	return pairs
}

func peerscopeNew(h Handler) any {
	if hooks, ok := peerscopeHooks.(peerscopeRecorder); ok {
		return hooks.New(h)
	}
	return nil
}

func (l *Logger) peerscopeWith(parent *Logger, group string, args []any) {
	if hooks, ok := peerscopeHooks.(peerscopeRecorder); ok {
		pairs := peerscopePairs(nil, "", argsToAttrSlice(args))
		l.peerscope = hooks.With(parent.peerscope, parent.handler, l.handler, group, pairs)
	}
}

func (l *Logger) peerscopeHandler() {
	if hooks, ok := peerscopeHooks.(peerscopeRecorder); ok {
		hooks.Handler(l.handler, l.peerscope)
	}
}

func (l *Logger) peerscopeBegin(level Level, msg string, args []any, attrs []Attr) any {
	hooks, ok := peerscopeHooks.(peerscopeRecorder)
	if !ok {
		return nil
	}
	var pc [1]uintptr
	runtime.Callers(4, pc[:])
	pairs := peerscopePairs(nil, "", argsToAttrSlice(args))
	return hooks.Begin(pc[0], l.handler, l.peerscope, int(level), msg, peerscopePairs(pairs, "", attrs))
}

func (w *handlerWriter) peerscopeBegin(text []byte) any {
	if hooks, ok := peerscopeHooks.(peerscopeRecorder); ok {
		return hooks.BeginBridged(w.h, string(text))
	}
	return nil
}

func (w *handlerWriter) PeerscopeHandler() any { return w.h }

type peerscopeFormatted struct {
	groups string
	pairs  []any
	texts  []string
}

func (s *handleState) peerscopeSetGroups(groups string) { s.peerscope.groups = groups }

func (s *handleState) peerscopeAdd(a Attr, start int) {
	if peerscopeHooks == nil {
		return
	}
	key := ""
	for _, group := range s.h.groups {
		key += group + "."
	}
	s.peerscope.pairs = append(s.peerscope.pairs, key+s.peerscope.groups+a.Key, a.Value.Any())
	s.peerscope.texts = append(s.peerscope.texts, string((*s.buf)[start:]))
}

func (s *handleState) peerscopeMessage() (message string) {
	if len(s.peerscope.pairs) > 0 {
		message, _ = s.peerscope.pairs[1].(string)
	}
	return message
}

func (s *handleState) peerscopeKeep(h *commonHandler) {
	if hooks, ok := peerscopeHooks.(peerscopeRecorder); ok {
		h.peerscope = hooks.Formatted(h.peerscope, h.json, s.peerscope.pairs, s.peerscope.texts)
	}
}

func (s *handleState) peerscopePrinted(r Record) {
	if hooks, ok := peerscopeHooks.(peerscopeRecorder); ok {
		hooks.Printed(r.peerscope, r.Message, hooks.Formatted(s.h.peerscope, s.h.json, s.peerscope.pairs, s.peerscope.texts))
	}
}

func peerscopeEnd(line any) {
	if line != nil {
		peerscopeHooks.(peerscopeRecorder).End(line)
	}
}

func peerscopeMark(pc uintptr) *struct{} {
	if hooks, ok := peerscopeHooks.(peerscopeRecorder); ok {
		return hooks.Mark(pc)
	}
	return nil
}
`

// hookSlog adds the edited files of log/slog to files. It adds none if an anchor is missing, which UsesSlog reports.
func hookSlog(goroot string, files map[string][]byte) {
	edited := map[string][]byte{}
	for name, edits := range slogEdits {
		path := filepath.Join(goroot, "src/log/slog", name)
		source, _ := os.ReadFile(path)
		for _, edit := range edits {
			anchor := regexp.MustCompile("(?m)" + edit[0])
			if !anchor.Match(source) {
				return
			}
			source = anchor.ReplaceAll(source, []byte(edit[1]))
		}
		edited[path] = source
	}
	for path, source := range edited {
		files[path] = source
	}
}

// slogUse rewrites what the hooks cannot see.
func (in *instrumenter) slogUse(node ast.Node) {
	switch n := node.(type) {
	case *ast.ImportSpec:
		if n.Path.Value == `"log/slog"` {
			in.Append("func init() { _ps.UsesSlog() }")
		}
	case *ast.SelectorExpr:
		in.handlerMethod(n)
	case *ast.CallExpr:
		in.enabledCall(n)
	}
}

// handlerMethod wraps the receiver of a method of slog.Handler in its stand-in.
func (in *instrumenter) handlerMethod(e *ast.SelectorExpr) {
	name := e.Sel.Name
	selection := in.pkg.Info.Selections[e]
	if selection == nil || selection.Kind() != types.MethodVal || !listed("Handle WithAttrs WithGroup", name) {
		return
	}
	// A handler that derives another only passes on what its own caller has added.
	if name != "Handle" && listed("WithAttrs WithGroup", in.function) {
		return
	}
	address := ""
	if !isSlogHandler(selection.Recv()) {
		if !in.pkg.Info.Types[e.X].Addressable() || !isSlogHandler(types.NewPointer(selection.Recv())) {
			return
		}
		address = "&"
	}
	in.Wrap(e.X, "_ps.SlogHandler("+in.Site(e.Pos())+", "+address, ")")
}

func isSlogHandler(t types.Type) bool {
	withAttrs, _, _ := types.LookupFieldOrMethod(t, false, nil, "WithAttrs")
	method, ok := withAttrs.(*types.Func)
	if !ok {
		return false
	}
	results := method.Type().(*types.Signature).Results()
	if results.Len() != 1 || results.At(0).Type().String() != "log/slog.Handler" {
		return false
	}
	handler, ok := results.At(0).Type().Underlying().(*types.Interface)
	return ok && types.Implements(t, handler)
}

// enabledCall passes the result of a logger's or a handler's method Enabled to the runtime.
func (in *instrumenter) enabledCall(call *ast.CallExpr) {
	method, ok := in.callee(call).(*types.Func)
	// A handler asks the one that it wraps about a line that is already recorded.
	if !ok || method.Name() != "Enabled" || listed("Enabled Handle", in.function) {
		return
	}
	signature := method.Type().(*types.Signature)
	takesLevel := signature.Params().Len() == 2 && signature.Params().At(1).Type().String() == "log/slog.Level"
	returnsBool := signature.Results().Len() == 1 && signature.Results().At(0).Type() == types.Typ[types.Bool]
	switch in.stack[len(in.stack)-1].(type) {
	case *ast.GoStmt, *ast.DeferStmt:
		return
	}
	if takesLevel && returnsBool {
		in.Wrap(call, "_ps.SlogEnabled(", ")")
	}
}

// isSlogLine reports whether a function or method of package log/slog writes a line.
func isSlogLine(object types.Object) bool {
	if object == nil || object.Pkg() == nil || object.Pkg().Path() != "log/slog" {
		return false
	}
	return listed("Debug Info Warn Error Log LogAttrs", strings.TrimSuffix(object.Name(), "Context"))
}
