// Hooks through which a simulated net/rpc reports its calls to Peerscope's tracing runtime. simulate/calls.go inserts
// the calls of these hooks.

package rpc

import (
	"reflect"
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
	EnterRequest(call any) any
	EnterServer(connection any) any
	Leave(role any)
	Withdraw(call any)

	SendRPC(client, handle any, method string, request any) any
	FinishRPC(handle, done any, isDelivered bool, reply any, err error)
	ReturnRPC(done any)
	ReadRPC(role any, method string) any
	HandleRPC(call any, function, receiver, request reflect.Value)
	ReplyRPC(call, reply any, failure string)
}

func peerscope() peerscopeRecorder {
	if recorder, ok := peerscopeCalls.(peerscopeRecorder); ok {
		return recorder
	}
	return peerscopeOff{}
}

func (client *Client) peerscopeWrite(call *Call, recorded any) error {
	defer peerscope().Leave(peerscope().EnterRequest(recorded))
	err := client.codec.WriteRequest(&client.request, call.Args)
	if err != nil {
		peerscope().Withdraw(recorded)
	}
	return err
}

func (call *Call) peerscopeDone() {
	peerscope().FinishRPC(call, call.Done, len(call.Done) < cap(call.Done), call.Reply, call.Error)
}

func peerscopeRead(role any, req **Request) {
	if *req != nil {
		(*req).peerscope = peerscope().ReadRPC(role, (*req).ServiceMethod)
	}
	peerscope().Leave(role)
}

// peerscopeOff serves a program that does not record.
type peerscopeOff struct{}

func (peerscopeOff) NewTask(string) any                     { return nil }
func (peerscopeOff) RunTask(_ any, body func())             { body() }
func (peerscopeOff) NewClient() any                         { return nil }
func (peerscopeOff) EnterReader(any) any                    { return nil }
func (peerscopeOff) EnterRequest(any) any                   { return nil }
func (peerscopeOff) EnterServer(any) any                    { return nil }
func (peerscopeOff) Leave(any)                              {}
func (peerscopeOff) Withdraw(any)                           {}
func (peerscopeOff) SendRPC(any, any, string, any) any      { return nil }
func (peerscopeOff) FinishRPC(any, any, bool, any, error)   {}
func (peerscopeOff) ReturnRPC(any)                          {}
func (peerscopeOff) ReadRPC(any, string) any                { return nil }
func (peerscopeOff) HandleRPC(_ any, _, _, _ reflect.Value) {}
func (peerscopeOff) ReplyRPC(any, any, string)              {}
