// Calls of net/rpc. They are log lines, because a request has no room for an id that would pair its two ends.

package rt

import "reflect"

// netRPCLine is a log line in two forms. Requests and replies can hold passwords, and an error can quote them, so the
// short form has only the method.
type netRPCLine struct {
	short, full *kind
	field       string
}

func newNetRPCLine(template, separator, field string) netRPCLine {
	line := func(template string) *kind {
		return newKind("log", "args").with("msg", template, "topic", "rpc", "level", "info")
	}
	return netRPCLine{line(template), line(template + separator + "{" + field + "}"), field}
}

var (
	netRPCCall   = newNetRPCLine("calls {method}", " with ", "request")
	netRPCReturn = newNetRPCLine("{method} returns", " ", "reply")
	netRPCFail   = newNetRPCLine("{method} fails", ": ", "error")
	netRPCHandle = newNetRPCLine("handles {method}", " with ", "request")
	netRPCReply  = newNetRPCLine("replies to {method}", " with ", "reply")
)

// NetRPC is one end of a call.
type NetRPC struct {
	site       *Site
	withValues bool
	method     string
}

func (r NetRPC) record(line netRPCLine, value func() interface{}) {
	if r.withValues {
		Current().step(r.site, line.full, "method", r.method, line.field, value())
	} else {
		Current().step(r.site, line.short, "method", r.method)
	}
}

func (r NetRPC) recordMessage(line netRPCLine, message interface{}) {
	r.record(line, func() interface{} { return messageValue(message) })
}

type netRPCCaller interface {
	Call(method string, request, reply interface{}) error
}

// TracedClient stands in for an *rpc.Client in one call.
type TracedClient struct {
	end    NetRPC
	client netRPCCaller
}

// NetRPCClient wraps the receiver of Call.
func NetRPCClient(site *Site, withValues bool, client netRPCCaller) TracedClient {
	return TracedClient{NetRPC{site: site, withValues: withValues}, client}
}

// Call records the request and its outcome.
func (c TracedClient) Call(method string, request, reply interface{}) error {
	c.end.method = method
	c.end.recordMessage(netRPCCall, request)
	err := c.client.Call(method, request, reply)
	if err != nil {
		c.end.record(netRPCFail, func() interface{} { return err.Error() })
	} else {
		c.end.recordMessage(netRPCReturn, reply)
	}
	return err
}

// HandleNetRPC records the start of a handler.
func HandleNetRPC(site *Site, withValues bool, method string, request interface{}) NetRPC {
	r := NetRPC{site, withValues, method}
	r.recordMessage(netRPCHandle, request)
	return r
}

// Reply records the end of the handler.
func (r NetRPC) Reply(reply interface{}) { r.recordMessage(netRPCReply, reply) }

// messageValue describes a request or a reply, which the goroutine owns.
func messageValue(message interface{}) interface{} {
	v := indirect(reflect.ValueOf(message))
	switch {
	case v.Kind() == reflect.Struct:
		return withLeaves(nil, v, 0, true)
	case v.Kind() <= reflect.Uint64 && v.IsValid() || v.Kind() == reflect.String:
		return summary(v)
	}
	return nil
}
