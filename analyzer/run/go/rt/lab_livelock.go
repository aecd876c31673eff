// Ends a simulated lab test whose clerks retry forever.
//
// Such a test has no deadline of its own. It would run until the -timeout of `go test`, which can take many minutes of
// real time, because each retry may lengthen the log.

package rt

import (
	"fmt"
	"os"
	"time"
)

const (
	// livelockTime is far above the few seconds for which the labs' tests keep a client from making progress.
	livelockTime = 30 * time.Second
	// livelockRequests separates retrying from a few requests that the network delayed.
	livelockRequests = 30
	// testLimit is the time that the course allows a whole test.
	testLimit = 120 * time.Second
)

// retries counts the clerks' requests since an operation last began or ended, or the tester last changed the network.
type retries struct {
	since    uint64
	requests int
	// toRemoved counts the latest requests in a row that went to groups which the tester has removed.
	toRemoved int
	// testRanAt is the time of the last request at which the test's own goroutine was not waiting for its clients.
	testRanAt uint64
}

func (r *retries) reset() { *r = retries{since: now(), testRanAt: r.testRanAt} }

// countRequest counts a request of the client that g runs, and ends the process in a livelock.
func (net *labNet) countRequest(g *G, call *RPC, to *labServer) {
	r := &net.retries
	if to != nil && net.groupNamed(to.group).isRemoved {
		r.toRemoved++
	} else if r.toRemoved = 0; !labTaskOf(g).inClerk {
		return
	}
	r.requests++
	r.checkClients(g)
	if r.requests < livelockRequests || time.Duration(now()-r.since) < livelockTime || g.test == nil {
		return
	}
	rec.Lock()
	test := g.test.task
	// A test that waits for a timer will continue without its clerks.
	if g.test.ended || test.wakeAt != 0 && !labTaskOf(test).inClerk {
		rec.Unlock()
		return
	}
	why := fmt.Sprintf("stopped as a livelock: the clerks sent %d requests in %v and did not complete an operation", r.requests, livelockTime)
	var site *Site
	cause := causeLivelock
	if r.toRemoved >= livelockRequests {
		cause, site = causeRemovedGroup, call.site
		why = fmt.Sprintf("stopped as a livelock: %s is still sent to group %s, which has left and shut down", call.method, to.group)
	}
	test.exitTest(cause, site, why)
}

// checkClients ends the process if the test has waited too long for a client whose operations complete, as one does that
// polls a lock.
func (r *retries) checkClients(g *G) {
	if g.test == nil {
		return
	}
	rec.Lock()
	test := g.test.task
	if r.testRanAt == 0 || g.test.ended || test.wakeAt != 0 || len(test.waits) == 0 || labTaskOf(test).inClerk {
		r.testRanAt = now()
	} else if time.Duration(now()-r.testRanAt) >= testLimit {
		test.exitTest(causeLivelock, nil, fmt.Sprintf("stopped as a livelock: a client did not complete its work in %v, the limit for a whole test", testLimit))
	}
	rec.Unlock()
}

// exitTest fails the test that g runs, and ends the process. The caller holds rec's lock.
func (g *G) exitTest(cause string, site *Site, why string) {
	name := g.test.name
	g.noteCause(cause)
	g.abortTest(site, why)
	endProcess("exit 1")
	rec.Unlock()
	fmt.Printf("--- FAIL: %s\n    peerscope: %s\n", name, why)
	os.Exit(1)
}
