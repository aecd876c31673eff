// Limits the rate of a lab's requests and client operations in a simulation.
//
// Computing takes no virtual time. A client in a tight loop would therefore do an enormous amount of work in each
// virtual second, and the test would take very long in real time. Such a client sleeps here instead.

package rt

import "time"

// queue is the time until which a resource is busy.
type queue time.Duration

// wait returns how long a job waits that takes cost. Jobs that cost up to burst in all are free after a pause.
func (q *queue) wait(at, cost, burst, limit time.Duration) time.Duration {
	until := time.Duration(*q)
	if until == 0 || until < at-burst {
		until = at - burst
	}
	if until += cost; until > at+limit {
		until = at + limit
	}
	if *q = queue(until); until < at {
		return 0
	}
	return until - at
}

// latency returns how long the next request spends in the network.
func (net *labNet) latency(isOfTest bool) time.Duration {
	// The memory tests of the single server send 200,000 requests in a row, and must end within two minutes.
	if isOfTest && len(net.servers) == 1 {
		return 0
	}
	// Two hops fit into the 33 ms that the labs' speed tests allow their single client.
	cost, limit := 2*time.Millisecond, 12*time.Millisecond
	if net.clientCalls > 1 {
		// The course's unreliable network delays a request by as much.
		cost, limit = 4*time.Millisecond, 27*time.Millisecond
	}
	return net.requests.wait(time.Duration(now()), cost, 400*time.Millisecond, limit)
}

// leg is a moment in an RPC at which a scenario can interfere.
type leg int

const (
	requestTravels leg = iota
	handlerBegins
	handlerEnds
	replyTravels
)

// onLeg is set during a scenario. It is called without locks, in a goroutine that acts for the sender or the handler.
// The call is nil in a handler.
var onLeg func(leg, *RPC)

// onPersist is also set during a scenario. It follows each write to a persister.
var onPersist func(*labPeer, *Site)

// travel lets a request that has been encoded spend its time in the network.
func (call *RPC) travel() {
	if isSimulated {
		time.Sleep(call.latency + 1)
	}
	if onLeg != nil {
		onLeg(requestTravels, call)
	}
	call.site.pause(inRequest, operation{})
}

// paceClient pauses a client between operations. Solutions save their whole log for each one, so the work grows with
// the square of their number. The test's own goroutine is not paused, because the speed tests time it.
func paceClient() {
	if !isSimulated {
		return
	}
	var pause time.Duration
	g, net := lockNet()
	if !g.isTestOrMain() && !labTaskOf(g).inClerk && !inDaemon(g) {
		pause = net.operations.wait(time.Duration(now()), 20*time.Millisecond, 2*time.Second, 100*time.Millisecond)
	}
	labMu.Unlock()
	time.Sleep(pause)
}
