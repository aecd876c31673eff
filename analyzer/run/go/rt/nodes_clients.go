//go:build simulation && linux

// The clients of a scenario's nodes. They record each operation, and the analyzer checks that the history is linearizable.

package rt

import (
	"errors"
	"strconv"
	"time"
)

// The clients. A deposed leader only shows a stale value if a reader stays with it while a writer moves on.
const (
	loyalReader = iota
	loyalWriter
	roamingWriter
	checkingClient
)

// usualCall is how many timeouts a client waits for an answer.
const usualCall = 3

var (
	errNoAnswer = errors.New("no answer")
	errNoState  = errors.New("InProcess is set, but Start has not set n.State")
	errDown     = errors.New("the node is down")
)

type workload struct {
	clients         *nodeProcess
	latest, elected *host // The node that has last acknowledged a write, and the leader of a recognized Raft.
	areInitialized  chan struct{}
	answering       *host // The node from which a client has last read.
	pace            time.Duration
	isOver          bool
	isQuiet         bool   // Nothing writes any more, not even the last checks.
	registerValue   string // The latest one that a node has acknowledged.
	values, extras  int
	acknowledged    int
	written         []*request // The acknowledged writes to keys that are written only once.
}

// request is a Put, or a Get if it has no value.
type request struct {
	host       *host
	node       *Node
	key, value string
	result     string
	err        error
	done       chan struct{}
}

func (r *request) run() {
	Current().isRequested = r.host.InProcess
	if r.value == "" {
		r.result, r.err = r.host.Get(r.node, r.key)
	} else {
		r.err = r.host.Put(r.node, r.key, r.value)
	}
	r.finish()
}

func (r *request) finish() {
	// A client may have followed a redirection.
	if !r.host.InProcess && r.host.answering != nil {
		r.host = r.host.answering
	}
	close(r.done)
}

// spawnCall runs a function of the test for the node.
func (h *host) spawnCall(name string, body func()) {
	if h.InProcess {
		h.process.spawn(name, body)
	} else {
		h.clients.spawn(name, body)
	}
}

// call waits for the answer for at most this many timeouts.
func (h *host) call(client int, key, value string, timeouts time.Duration) (result string, err error) {
	if !h.isUp() {
		return "", errDown
	} else if !h.canServe() {
		return "", errNoState
	}
	g, r := Current(), &request{host: h, node: h.node, key: privateCopy(key), value: privateCopy(value), done: make(chan struct{})}
	// The final check judges the reads of keys that are written once.
	isRecorded := value != "" || !h.StaleReads && !isWrittenOnce(key)
	name := "Get"
	if value != "" {
		name = "Put"
		g.Emit(nil, "op.call", "client", client, "model", "kv", "op", "put", "key", key, "args", value)
	} else if isRecorded {
		g.Emit(nil, "op.call", "client", client, "model", "kv", "op", "get", "key", key)
	}
	h.spawnCall(name, r.run)
	if result, err = r.await(timeouts * h.Timeout); err == nil {
		h = r.host
	}
	var shown interface{}
	outcome := "ok"
	switch {
	case err != nil && value == "":
		outcome = "fail"
	case err != nil:
		outcome = "unknown"
	case value == "":
		shown = result
	default:
		if h.latest, h.acknowledged = h, h.acknowledged+1; isWrittenOnce(key) {
			h.written = push(h.written, r)
		}
	}
	if isRecorded {
		g.Emit(nil, "op.return", "client", client, "outcome", outcome, "result", shown, "server", h.id)
	}
	return result, err
}

func (r *request) await(limit time.Duration) (string, error) {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-r.done:
		return r.result, r.err
	case <-timer.C:
		return "", errNoAnswer
	}
}

var sharedKeys = [2]string{"x", "y"}

func isWrittenOnce(key string) bool { return len(key) > 1 }

// newWrite returns a value that was never written, and a key for it alone.
func (w *world) newWrite() (key, value string) {
	w.values++
	return "k" + strconv.Itoa(w.values), "v" + strconv.Itoa(w.values)
}

type nodeClient struct {
	*world
	id     int
	random dice
}

func (w *world) startClients() {
	w.pace = w.Timeout
	for id := loyalReader; id < checkingClient; id++ {
		if id != loyalReader || !w.StaleReads {
			w.clients.spawn("client", (&nodeClient{w, id, w.dice("client", id)}).run)
		}
	}
	w.startRegisterClients()
}

func (c *nodeClient) run() {
	for h := c.latest; !c.isOver; {
		for i := 0; c.id == roamingWriter && c.isCutOff(h) && i < c.Nodes; i++ {
			h = c.next(h)
		}
		key, value := c.choose()
		pause := c.random.upTo(2 * c.pace)
		if _, err := h.call(c.id, key, value, usualCall); err != nil {
			h, pause = c.next(h), pause/2
		} else if c.probe(h, key, value); c.random.below(8) == 0 && !c.isCutOff(h) {
			h = c.next(h)
		}
		c.sleep(pause)
	}
}

func (w *world) next(h *host) *host { return w.hosts[(h.id+1)%w.Nodes] }

func (c *nodeClient) choose() (key, value string) {
	kind, shared := c.random.below(5), sharedKeys[c.random.below(4)/3]
	if !c.StaleReads && (c.id == loyalReader || kind == 0) {
		return shared, ""
	}
	if key, value = c.newWrite(); c.StaleReads || kind == 1 {
		return key, value
	}
	return shared, value
}

// probe follows an acknowledged write with a read at each node that cannot have heard of it.
func (c *nodeClient) probe(writer *host, key, value string) {
	for _, h := range c.hosts {
		cannotHear := c.isCut[writer.id][h.id] || h.isPaused()
		if value != "" && !isWrittenOnce(key) && cannotHear {
			h.callOnce(key, "")
		}
	}
}

// singleCall is a client that ends after one request.
type singleCall struct {
	*host
	client     int
	key, value string
}

func (h *host) callOnce(key, value string) {
	h.clients.spawn("client", (&singleCall{h, h.newClientID(), key, value}).run)
}

func (w *world) newClientID() int {
	w.extras++
	return checkingClient + w.extras
}

func (c *singleCall) run() { c.call(c.client, c.key, c.value, usualCall) }

func (w *world) executeOnClients(step *planRule) bool {
	switch h := w.leader(); {
	case step.action == "commands" && h.canServe() && !w.isQuiet:
		recordCommands(step, "to node "+strconv.Itoa(h.id))
		for i := uint64(0); i < step.amount; i++ {
			h.callOnce(w.newWrite())
		}
	case step.action == "steady-commands" && step.amount > 0:
		w.pace = w.scaled(time.Duration(step.amount) * time.Millisecond)
		recordStep(step, "from now on, each client sends a request about every %d ms", w.pace.Milliseconds())
	case step.action == "await-leader":
		recordStep(step, "waiting for the next write")
		for i, before, term := 0, w.acknowledged, w.term; i < 80 && w.acknowledged == before && w.term == term; i++ {
			w.sleep(w.Timeout / 10)
			w.leader()
		}
	case step.action == "stop-writes" && w.allows(QuietEndings) && !w.isQuiet:
		recordStep(step, "from now on, no client writes")
		w.isOver, w.isQuiet = true, true
	default:
		return false
	}
	return true
}
