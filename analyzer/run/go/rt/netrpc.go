// Records calls of net/rpc in a run that is not simulated. They are only log lines, because a request has no field for
// an id that would match the client's end with the server's. A simulation can match them; see calls.go.

package rt

import "reflect"

// Requests and replies can hold passwords, and an error can quote them.
var recordsRPCValues bool

// RecordRPCValues runs during package initialization if the user wants the contents of calls.
func RecordRPCValues() { recordsRPCValues = true }

// netRPCLine is a log line in two forms. The short one has only the method.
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
	site   *Site
	method string
}

func (r NetRPC) record(line netRPCLine, withValue func(Fields) Fields) {
	if recordsRPCValues {
		Current().step(r.site, line.full, withValue([]interface{}{"method", r.method})...)
	} else {
		Current().step(r.site, line.short, "method", r.method)
	}
}

func (r NetRPC) recordMessage(line netRPCLine, message interface{}) {
	r.record(line, func(args Fields) Fields { return withMessage(args, line.field, reflect.ValueOf(message)) })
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
func NetRPCClient(site *Site, client netRPCCaller) TracedClient {
	return TracedClient{NetRPC{site: site}, client}
}

// Call records the request and its outcome.
func (c TracedClient) Call(method string, request, reply interface{}) error {
	c.end.method = method
	c.end.recordMessage(netRPCCall, request)
	err := c.client.Call(method, request, reply)
	if err != nil {
		c.end.record(netRPCFail, func(args Fields) Fields { return append(args, netRPCFail.field, err.Error()) })
	} else {
		c.end.recordMessage(netRPCReturn, reply)
	}
	return err
}

// HandleNetRPC records the start of a handler.
func HandleNetRPC(site *Site, method string, request interface{}) NetRPC {
	r := NetRPC{site, method}
	r.recordMessage(netRPCHandle, request)
	return r
}

// Reply records the end of the handler.
func (r NetRPC) Reply(reply interface{}) { r.recordMessage(netRPCReply, reply) }

func withMessage(fields []interface{}, name interface{}, message reflect.Value) []interface{} {
	return withConstants(push(push(fields, name), messageValue(message)), message, maxLeafDepth)
}

// messageValue describes a request or a reply, which the goroutine owns.
func messageValue(message reflect.Value) interface{} {
	v := indirect(message)
	switch {
	case isRedactedField(message):
	case v.Kind() == reflect.Struct:
		return withLeaves(nil, v, 0, true)
	case v.Kind() <= reflect.Uint64 && v.IsValid() || v.Kind() == reflect.String:
		return summary(v)
	}
	return nil
}
