//go:build simulation

// Records net/rpc calls in a simulation, at the client and at the server. calls.go matches the two ends.

package rt

import (
	"reflect"
	"strings"
)

const rpcProtocol = "net/rpc"

var (
	pendingRPCs  table[*netCall]         // By the address of their rpc.Call.
	finishedRPCs objectTable[[]*netCall] // By the Done channel that they are queued in.
)

// SendRPC records a request. The handle is its *rpc.Call.
func (callHooks) SendRPC(client, handle interface{}, method string, request interface{}) interface{} {
	call := newNetCall(rpcProtocol, method, method)
	pendingRPCs.put(addressKey(dataWord(handle)), call)
	call.send(client, call.requestFields(reflect.ValueOf(request)))
	return call
}

// FinishRPC precedes the send of a call to its Done channel. The goroutine that receives it records the return.
func (callHooks) FinishRPC(handle, done interface{}, isDelivered bool, reply interface{}, err error) {
	call := pendingRPCs.get(addressKey(dataWord(handle)))
	pendingRPCs.del(addressKey(dataWord(handle)))
	if call == nil || !isDelivered {
		return
	}
	failure := ""
	if err != nil && recordsRPCValues {
		failure = err.Error()
	}
	call.result = call.replyFields(reply, err != nil, failure)
	rec.Lock()
	defer rec.Unlock()
	queue, _ := finishedRPCs.find(dataWord(done))
	queue.state = push(queue.state, call)
}

// ReturnRPC follows the receive in Client.Call.
func (callHooks) ReturnRPC(done interface{}) {
	g := Current()
	rec.Lock()
	defer rec.Unlock()
	g.returnOldestRPC(finishedRPCs.lookup(dataWord(done)))
}

// receivedFrom follows each receive from a channel that uninstrumented code can use. It is called with the recorder's lock.
func (g *G) receivedFrom(channel reference) {
	if finishedRPCs.size > 0 {
		g.returnOldestRPC(finishedRPCs.lookup(channel.pointer()))
	}
}

// returnOldestRPC records the return of the oldest call in a Done channel.
func (g *G) returnOldestRPC(queue *object[[]*netCall]) {
	if queue != nil && len(queue.state) > 0 {
		queue.state[0].returnTo(g)
		queue.state = queue.state[1:]
	}
}

// ReadRPC returns the call whose request the server has just read.
func (callHooks) ReadRPC(role interface{}, method string) interface{} {
	connection := role.(*netRole).connection
	call := &servedRPC{netCall: connection.take(rpcProtocol, method, method)}
	if connection.socket != nil {
		call.server = connection.socket.server
	}
	return call
}

type servedRPC struct {
	*netCall
	server    *netServer
	isHandled bool
}

// HandleRPC records the start of a handler.
func (callHooks) HandleRPC(served interface{}, function, receiver, request reflect.Value) {
	if call, ok := served.(*servedRPC); ok {
		call.isHandled = true
		// A dependency may have accepted the connection, in a goroutine that has no task and so no peer to pass on.
		g := Current()
		rec.Lock()
		call.server.admit(g)
		rec.Unlock()
		call.enterRaft(receiver)
		call.receive(functionSite(function.UnsafePointer()), call.requestFields(request))
	}
}

// ReplyRPC records the end of a handler, or the refusal of a request that has none.
func (callHooks) ReplyRPC(served, reply interface{}, failure string) {
	if call, ok := served.(*servedRPC); ok {
		if !call.isHandled {
			call.receive(nil, nil)
		}
		call.reply(call.replyFields(reply, failure != "", failure))
	}
}

// requestFields also decides whether the call is one of Raft's: its name says so, and its request has a term.
// Those are named without their service, as in the labs.
func (call *netCall) requestFields(request reflect.Value) (fields []interface{}) {
	name := call.key[strings.LastIndexByte(call.key, '.')+1:]
	if isRaftMethod(name) {
		fields = raftFields(request)
		for i := 0; i < len(fields); i += 2 {
			call.isRaft = call.isRaft || fields[i] == "msg_term"
		}
	}
	if call.isRaft {
		call.method, hasRaftCalls = name, true
	} else {
		fields = nil
	}
	if recordsRPCValues {
		fields = withMessage(fields, "request", request)
	}
	return fields
}

func (call *netCall) replyFields(reply interface{}, hasFailed bool, failure string) (fields []interface{}) {
	switch {
	case hasFailed && recordsRPCValues:
		return []interface{}{"outcome", "error", "error", failure}
	case hasFailed:
		return []interface{}{"outcome", "error"}
	case call.isRaft:
		fields = raftFields(reflect.ValueOf(reply))
	}
	if recordsRPCValues {
		fields = withMessage(fields, "reply", reflect.ValueOf(reply))
	}
	return push(push(fields, "outcome"), "ok")
}

func isRaftMethod(name string) bool {
	for _, word := range [...]string{"Vote", "AppendEntr", "AppendLog", "Heartbeat", "HeartBeat", "InstallSnapshot"} {
		if strings.Contains(name, word) {
			return true
		}
	}
	return false
}

// raftFields returns the fields of a message that the vocabulary has names for. Its other fields are payload.
func raftFields(message reflect.Value) (fields []interface{}) {
	labMu.Lock()
	defer labMu.Unlock()
	all := (&RPC{isRaft: true}).content(nil, message)
	for i := 0; i < len(all); i += 2 {
		// The others keep their exported Go names.
		if name, value := all[i].(string), all[i+1]; name[0] >= 'a' && name[0] <= 'z' {
			if number, ok := value.(*int); ok {
				value = *number
			}
			fields = push(push(fields, all[i]), value)
		}
	}
	return fields
}
