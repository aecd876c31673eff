// Gates, with which a test forces an order of messages.

package labrpc

import (
	"sync"
	"sync/atomic"
)

// Leg is one direction of a call.
type Leg int

const (
	// Request is before the handler runs.
	Request Leg = iota
	// Reply is after the handler has returned, or the request was dropped.
	Reply
)

type position struct {
	endname interface{}
	svcMeth string
	leg     Leg
}

// Gate counts messages, and delays them until it is opened.
type Gate struct {
	arrivals int32
	once     sync.Once
	opened   chan struct{}
}

// Hold puts a closed gate on one leg of an end's calls to svcMeth.
func (rn *Network) Hold(endname interface{}, svcMeth string, leg Leg) *Gate {
	gate := &Gate{opened: make(chan struct{})}
	rn.locked(func() { rn.gates[position{endname, svcMeth, leg}] = gate })
	return gate
}

// Open lets waiting and future messages pass.
func (g *Gate) Open() { g.once.Do(func() { close(g.opened) }) }

// Arrivals returns the number of messages that have reached the gate.
func (g *Gate) Arrivals() int { return int(atomic.LoadInt32(&g.arrivals)) }

func (rn *Network) pass(req reqMsg, leg Leg) {
	var gate *Gate
	rn.locked(func() { gate = rn.gates[position{req.endname, req.svcMeth, leg}] })
	if gate != nil {
		atomic.AddInt32(&gate.arrivals, 1)
		<-gate.opened
	}
}
