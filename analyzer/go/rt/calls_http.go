//go:build simulation

// The events of HTTP/1 calls. A call ends with the header of its response; the body is read like any other socket.

package rt

import "time"

const httpProtocol = "http"

// SendHTTP records a request. The limit is 0 unless the client gives up after some time.
func (callHooks) SendHTTP(client interface{}, verb, path, query string, limit time.Duration) interface{} {
	call, fields := newNetCall(httpProtocol, httpMethod(verb, path), verb), queryField(query)
	if limit > 0 {
		fields = push(push(fields, "limit"), interface{}(uint64(limit)))
	}
	call.send(client, fields)
	// A connection carries one call at a time, and the server at its other end may not be one of net/http.
	call.client.unread = nil
	call.enqueue()
	return call
}

// ReturnHTTP records the outcome. The status is 0 without a response.
func (callHooks) ReturnHTTP(sent interface{}, status int, outcome string) {
	g, call := Current(), sent.(*netCall)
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
