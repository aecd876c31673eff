//go:build simulation

// Records HTTP calls in a simulation, at the client and at the server. A call ends when the header of its response
// arrives. Reading the body afterwards is treated like any other read from a socket.

package rt

import (
	"context"
	"errors"
	"time"
)

const httpProtocol = "http"

// SendHTTP records a request. The client is nil for HTTP/2. The limit is 0 unless the transport sets one.
func (callHooks) SendHTTP(ctx context.Context, client interface{}, verb, path, query string, limit time.Duration) interface{} {
	if verb == "" {
		verb = "GET"
	}
	call, fields := newNetCall(httpProtocol, httpMethod(verb, path), verb), queryField(query)
	if deadline, ok := ctx.Deadline(); ok && (limit <= 0 || time.Until(deadline) < limit) {
		limit = time.Duration(positiveNanos(time.Until(deadline)))
	}
	if limit > 0 {
		fields = push(push(fields, "limit"), interface{}(uint64(limit)))
	}
	if call.send(client, fields); client != nil {
		// A connection carries one call at a time, and the server at its other end may not be one of net/http.
		call.client.unread = nil
		call.enqueue()
	}
	return call
}

// ReturnHTTP records the outcome. The status is 0 without a response.
func (callHooks) ReturnHTTP(sent interface{}, status int, err error) {
	g, call, outcome := Current(), sent.(*netCall), "error"
	var limited interface{ Timeout() bool }
	switch {
	case status != 0:
		outcome = "ok"
	case errors.As(err, &limited) && limited.Timeout():
		outcome = "timeout"
	case errors.Is(err, context.Canceled):
		outcome = "cancelled"
	}
	call.result = responseFields(status, outcome)
	rec.Lock()
	defer rec.Unlock()
	call.returnTo(g)
}

// HandleHTTP records that the server has read the header of a request.
func (callHooks) HandleHTTP(role interface{}, verb, path, query string) interface{} {
	call := role.(*netRole).connection.take(httpProtocol, httpMethod(verb, path), verb)
	call.receive(nil, queryField(query))
	return call
}

// EnterStream marks the goroutine that writes an HTTP/2 request. Those share a connection, and have the id of a stream.
func (callHooks) EnterStream(sent interface{}, stream uint32) interface{} {
	call, ok := sent.(*netCall)
	if ok {
		call.position = int(stream)
	}
	return enterRole(&netRole{stream: call})
}

// HandleStream records the start of an HTTP/2 handler. Its parent has accepted the connection, or read its first bytes.
func (callHooks) HandleStream(stream uint32, verb, path, query string) interface{} {
	var call *netCall
	if s, ok := Current().lastSocket.(*netSocket); ok && s.other != nil {
		call = s.other.streams.get(uint64(stream))
		s.other.streams.del(uint64(stream))
	}
	if call == nil || call.key != verb {
		call = newNetCall(httpProtocol, httpMethod(verb, path), verb)
	}
	call.receive(nil, queryField(query))
	return call
}

// ReplyHTTP records the first of a response header, a hijack and the end of the connection.
func (callHooks) ReplyHTTP(handled interface{}, status int, outcome string) {
	if call, ok := handled.(*netCall); ok && !call.isReplied {
		call.reply(responseFields(status, outcome))
	}
}

func httpMethod(verb, path string) string {
	if path == "" {
		path = "/"
	}
	return verb + " " + path
}

func queryField(query string) []interface{} {
	if query == "" || !recordsRPCValues {
		return nil
	}
	return []interface{}{"query", query}
}

func responseFields(status int, outcome string) []interface{} {
	if status == 0 {
		return []interface{}{"outcome", outcome}
	}
	return []interface{}{"status", status, "outcome", outcome}
}
