// Calls of net/rpc. They are log lines, because a request has no room for an id that would pair its two ends.

package rt

import "reflect"

func netRPCLine(template string) *kind {
	return newKind("log", "args").with("msg", template, "topic", "rpc", "level", "info")
}

var (
	netRPCCall   = netRPCLine("calls {method} with {request}")
	netRPCReturn = netRPCLine("{method} returns {reply}")
	netRPCFail   = netRPCLine("{method} fails: {error}")
	netRPCHandle = netRPCLine("handles {method} with {request}")
	netRPCReply  = netRPCLine("replies to {method} with {reply}")
)

type netRPCCaller interface {
	Call(method string, request, reply interface{}) error
}

// TracedClient stands in for an *rpc.Client in one call.
type TracedClient struct {
	site   *Site
	client netRPCCaller
}

// NetRPCClient wraps the receiver of Call.
func NetRPCClient(site *Site, client netRPCCaller) TracedClient { return TracedClient{site, client} }

// Call records the request and its outcome.
func (c TracedClient) Call(method string, request, reply interface{}) error {
	Current().step(c.site, netRPCCall, "method", method, "request", messageValue(request))
	err := c.client.Call(method, request, reply)
	if err != nil {
		Current().step(c.site, netRPCFail, "method", method, "error", err.Error())
	} else {
		Current().step(c.site, netRPCReturn, "method", method, "reply", messageValue(reply))
	}
	return err
}

// NetRPCHandler is a running handler.
type NetRPCHandler struct {
	site   *Site
	method string
}

// HandleNetRPC records the start of a handler.
func HandleNetRPC(site *Site, method string, request interface{}) NetRPCHandler {
	Current().step(site, netRPCHandle, "method", method, "request", messageValue(request))
	return NetRPCHandler{site, method}
}

// Reply records the end of the handler.
func (h NetRPCHandler) Reply(reply interface{}) {
	Current().step(h.site, netRPCReply, "method", h.method, "reply", messageValue(reply))
}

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
