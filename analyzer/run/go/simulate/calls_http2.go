// Edits that make HTTP/2 report each call. Up to Go 1.26 its code is part of net/http, with a prefix on each name, and
// later it is a package of its own. The hooks are therefore appended to one of its files instead of being in _added.

package simulate

import (
	"os"
	"path/filepath"
)

const http2Hooks = `
//go:linkname peerscopeStreamCalls peerscope.streamCalls
var peerscopeStreamCalls any

type peerscopeStreamRecorder interface {
	NewTask(name string) any
	RunTask(task any, body func())
	EnterStream(call any, stream uint32) any
	Leave(role any)
	SendHTTP(ctx context.Context, client any, verb, path, query string, limit time.Duration) any
	ReturnHTTP(call any, status int, err error)
	HandleStream(stream uint32, verb, path, query string) any
	ReplyHTTP(call any, status int, outcome string)
}
`

// http2Edits returns nothing if the code has changed beyond them. Its calls then still work, but are not recorded.
func http2Edits(src string) []edit {
	client, server := "net/http/h2_bundle.go", "net/http/h2_bundle.go"
	if _, err := os.Stat(filepath.Join(src, client)); err != nil {
		client, server = "net/http/internal/http2/transport.go", "net/http/internal/http2/server.go"
	}
	ifRecorded := func(statements string) string {
		return "if r, ok := peerscopeStreamCalls.(peerscopeStreamRecorder); ok { " + statements + " }"
	}
	const target = "req.Method, req.URL.Path, req.URL.RawQuery"
	edits := []edit{
		{file: client, anchor: `(?s)\npackage (http2?)\n(.*)`, replacement: "\npackage $1; import _ \"unsafe\"\n$2" + http2Hooks},
		{file: client, anchor: `type \w*clientStream struct \{`, replacement: "$0 peerscope any;"},
		{
			file:        client,
			anchor:      `(func \(cc \*\w*ClientConn\) [rR]oundTrip\(.*\)) \((\*\w*Response), error\)( \{\n\tctx := )`,
			replacement: "$1 (peerscopeResponse $2, peerscopeError error)$3",
		},
		replace(client, "go cs.doRequest(", ifRecorded("cs.peerscope = r.SendHTTP(ctx, nil, "+target+", cc.responseHeaderTimeout()); "+
			"defer func(call any) { status := 0; if peerscopeResponse != nil { status = peerscopeResponse.StatusCode }; "+
			"r.ReturnHTTP(call, status, peerscopeError) }(cs.peerscope)")+"; $0"),
		replace(client, "cc.addStreamLocked(cs)", "$0; "+ifRecorded("defer r.Leave(r.EnterStream(cs.peerscope, cs.ID))")),

		{file: server, anchor: `type \w*responseWriterState struct \{`, replacement: "$0 peerscope any;"},
		{
			file:        server,
			anchor:      `go (sc\.runHandler\(.*\))\n`,
			replacement: ifRecorded(`go r.RunTask(r.NewTask("HTTP/2 handler"), func() { $1 })`) + " else { go $1 }\n",
		},
		{
			file:   server,
			anchor: `func \(sc \*\w*serverConn\) runHandler\(.*\{`,
			replacement: "$0 " + ifRecorded("rw.rws.peerscope = r.HandleStream(rw.rws.stream.id, "+target+"); "+
				`defer r.ReplyHTTP(rw.rws.peerscope, 0, "error")`),
		},
		replace(server, "rws.sentHeader = true", "$0; "+ifRecorded(`r.ReplyHTTP(rws.peerscope, rws.status, "ok")`)),
	}
	if _, err := apply(src, edits); err != nil {
		return nil
	}
	return edits
}
