// Hooks through which a simulated net/http reports its calls to Peerscope's tracing runtime. simulate/calls.go inserts
// the calls of these hooks.

package http

import (
	"context"
	"reflect"
	"runtime"
	"time"
	_ "unsafe" // For go:linkname.
)

// peerscopeCalls is set by Peerscope's runtime, which documents the methods.
//
//go:linkname peerscopeCalls peerscope.calls
var peerscopeCalls any

type peerscopeRecorder interface {
	NewTask(name string) any
	RunTask(task any, body func())
	NewClient() any
	EnterReader(client any) any
	EnterWriter(client any) any
	EnterServer(connection any) any
	Leave(role any)

	SendHTTP(ctx context.Context, client any, verb, path, query string, limit time.Duration) any
	ReturnHTTP(call any, status int, err error)
	HandleHTTP(role any, verb, path, query string) any
	ReplyHTTP(call any, status int, outcome string)
}

func peerscope() peerscopeRecorder {
	if recorder, ok := peerscopeCalls.(peerscopeRecorder); ok {
		return recorder
	}
	return peerscopeOff{}
}

func (pc *persistConn) peerscopeSend(req *Request) any {
	if reflect.TypeOf(pc.conn).String() == "*httputil.dumpConn" {
		return nil // DumpRequestOut only pretends to send.
	}
	// The caller can be late between getting a connection and using it. That may be a type of the user's, so it is not asked
	// for its address.
	runtime.PeerscopeWatch(false, func() string { return "HTTP connection" })()
	return peerscope().SendHTTP(req.Context(), pc.peerscope, req.Method, req.URL.Path, req.URL.RawQuery, pc.t.ResponseHeaderTimeout)
}

func peerscopeReturn(call any, resp **Response, err *error) {
	if call == nil {
		return
	}
	status := 0
	if *resp != nil {
		status = (*resp).StatusCode
	}
	peerscope().ReturnHTTP(call, status, *err)
}

func (c *conn) peerscopeRead(ctx context.Context) (*response, error) {
	role := peerscope().EnterServer(c)
	defer peerscope().Leave(role)
	w, err := c.readRequest(ctx)
	if err == nil {
		c.peerscope = peerscope().HandleHTTP(role, w.req.Method, w.req.URL.Path, w.req.URL.RawQuery)
	}
	return w, err
}

// peerscopeAwait waits for the next request on a connection that is kept alive.
func (c *conn) peerscopeAwait() error {
	defer peerscope().Leave(peerscope().EnterServer(c))
	_, err := c.bufr.Peek(4)
	return err
}

func (c *conn) peerscopeReply(status int, outcome string) {
	peerscope().ReplyHTTP(c.peerscope, status, outcome)
}

// peerscopeOff serves a program that does not record.
type peerscopeOff struct{}

func (peerscopeOff) NewTask(string) any         { return nil }
func (peerscopeOff) RunTask(_ any, body func()) { body() }
func (peerscopeOff) NewClient() any             { return nil }
func (peerscopeOff) EnterReader(any) any        { return nil }
func (peerscopeOff) EnterWriter(any) any        { return nil }
func (peerscopeOff) EnterServer(any) any        { return nil }
func (peerscopeOff) Leave(any)                  {}
func (peerscopeOff) SendHTTP(context.Context, any, string, string, string, time.Duration) any {
	return nil
}
func (peerscopeOff) ReturnHTTP(any, int, error)                 {}
func (peerscopeOff) HandleHTTP(any, string, string, string) any { return nil }
func (peerscopeOff) ReplyHTTP(any, int, string)                 {}
