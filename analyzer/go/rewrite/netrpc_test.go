package main

import "testing"

func TestNetRPCIsRecordedAtBothEnds(t *testing.T) {
	events := newFixture(t, writeSources(t, t.TempDir(), map[string]string{
		"go.mod": "module m\ngo 1.15\n",
		"m.go": `package main
import ("net"; "net/rpc")
type Task struct{ ID int }
type Coordinator struct{}
func (*Coordinator) Next(done *Task, next *Task) error { next.ID = done.ID + 1; return nil }
func main() {
	near, far := net.Pipe()
	rpc.Register(&Coordinator{})
	go rpc.ServeConn(far)
	client, next := rpc.NewClient(near), Task{}
	client.Call("Coordinator.Next", &Task{6}, &next)
	println(next.ID, client.Call("Coordinator.Missing", &next, &next).Error())
}`,
	})).sameOutput()
	expectEvents(t, events, 0, traceEvent{"topic": "coverage"})
	expectEvents(t, events, 6, traceEvent{"topic": "rpc"})
	expectEvents(t, events, 1, traceEvent{"args": "method:Coordinator.Next,request:ID:6", "src": "m.go:5"})
	expectEvents(t, events, 1, traceEvent{"args": "method:Coordinator.Next,reply:ID:7", "src": "m.go:11"})
}
