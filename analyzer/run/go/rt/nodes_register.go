//go:build simulation && linux

// The clients that use Delete and CompareAndSet. They have a key of their own, which the analyzer checks as a register.

package rt

import "fmt"

const (
	registerKey = "z"
	// A comparison only goes wrong if another client writes meanwhile.
	registerClients = 2
)

type registerVerb int

const (
	readsRegister registerVerb = iota
	writesRegister
	deletesRegister
	swapsRegister
)

var registerFunctions = [...]string{"Get", "Put", "Delete", "CompareAndSet"}

// registerCall is one request of such a client. An empty value stands for an absent key.
type registerCall struct {
	request
	verb       registerVerb
	expected   string
	hasSwapped bool
}

func (c *registerCall) run() {
	h := c.host
	Current().isRequested = h.InProcess
	switch c.verb {
	case readsRegister:
		c.result, c.err = h.Get(c.node, registerKey)
	case writesRegister:
		c.err = h.Put(c.node, registerKey, c.value)
	case deletesRegister:
		c.err = h.Delete(c.node, registerKey)
	case swapsRegister:
		c.hasSwapped, c.err = h.CompareAndSet(c.node, registerKey, c.expected, c.value)
	}
	c.finish()
}

func (w *world) hasRegister() bool { return w.Delete != nil || w.CompareAndSet != nil }

// tryRegister returns why Delete or CompareAndSet never succeeds. Their errors would otherwise pass for those of faults.
func (w *world) tryRegister(d *deadline) (problem string) {
	var verbs []registerVerb
	if w.Delete != nil {
		verbs = append(verbs, deletesRegister)
	}
	if w.CompareAndSet != nil {
		verbs = append(verbs, swapsRegister)
	}
	for _, verb := range verbs {
		err := w.callRegisterAnywhere(verb)
		for err != nil && d.retry() {
			err = w.callRegisterAnywhere(verb)
		}
		if err != nil {
			return fmt.Sprintf("no %s succeeds (node %d: %.100v)", registerFunctions[verb], w.latest.id, err)
		}
	}
	return ""
}

// readRegister adds the last value to the history.
func (w *world) readRegister() {
	if w.StaleReads && w.Delete != nil {
		Gap(lineOf(w.Delete), "whether a deleted key is gone, because reads may be stale")
	}
	if w.hasRegister() && !w.StaleReads && !w.hasFailed {
		_ = w.callRegisterAnywhere(readsRegister)
	}
}

// callRegisterAnywhere tries each node in turn. If none answers, it returns the error of the first.
func (w *world) callRegisterAnywhere(verb registerVerb) (first error) {
	client := &nodeClient{world: w, id: w.newClientID()}
	h := w.latest
	for range w.hosts {
		err := client.callRegister(h, verb)
		if err == nil {
			return nil
		}
		if first == nil {
			first = err
		}
		h = w.next(h)
	}
	return first
}

func (w *world) startRegisterClients() {
	if !w.hasRegister() {
		return
	}
	for i := 0; i < registerClients; i++ {
		id := w.newClientID()
		w.clients.spawn("client", (&nodeClient{w, id, w.dice("client", id)}).useRegister)
	}
}

func (c *nodeClient) useRegister() {
	for h := c.latest; !c.isOver; c.sleep(c.random.upTo(2 * c.pace)) {
		hasAnswered := c.callRegister(h, c.chooseVerb()) == nil
		if !hasAnswered || c.random.below(8) == 0 {
			h = c.next(h)
		}
	}
}

func (c *nodeClient) chooseVerb() registerVerb {
	switch draw := c.random.below(8); {
	case draw < 3 && !c.StaleReads:
		return readsRegister
	case draw == 3 && c.Delete != nil:
		return deletesRegister
	case draw > 4 && c.CompareAndSet != nil:
		return swapsRegister
	}
	return writesRegister
}

func (c *nodeClient) callRegister(h *host, verb registerVerb) error {
	if !h.canServe() {
		return errDown
	}
	call := &registerCall{request: request{host: h, node: h.node, done: make(chan struct{})}, verb: verb}
	if verb == writesRegister || verb == swapsRegister {
		_, call.value = c.newWrite()
	}
	call.expected = privateCopy(c.registerValue)
	c.recordRegisterCall(call)
	h.spawnCall(registerFunctions[verb], call.run)

	g := Current()
	result, err := call.await(usualCall * c.Timeout)
	switch {
	case err != nil && verb == readsRegister:
		g.Emit(nil, "op.return", "client", c.id, "outcome", "fail", "server", h.id)
	case err != nil:
		g.Emit(nil, "op.return", "client", c.id, "outcome", "unknown", "server", h.id)
	case verb == readsRegister:
		g.Emit(nil, "op.return", "client", c.id, "outcome", "ok", "result", orAbsent(result), "server", call.host.id)
	case verb == swapsRegister:
		g.Emit(nil, "op.return", "client", c.id, "outcome", "ok", "result", call.hasSwapped, "server", call.host.id)
	default:
		g.Emit(nil, "op.return", "client", c.id, "outcome", "ok", "server", call.host.id)
	}
	alwaysWrites := verb == writesRegister || verb == deletesRegister
	if err == nil && (alwaysWrites || call.hasSwapped) {
		c.registerValue = call.value
	}
	return err
}

func (c *nodeClient) recordRegisterCall(call *registerCall) {
	op, args := "write", orAbsent(call.value)
	switch call.verb {
	case readsRegister:
		op, args = "read", nil
	case swapsRegister:
		op, args = "cas", []interface{}{orAbsent(call.expected), call.value}
	}
	Current().Emit(nil, "op.call", "client", c.id, "model", "register", "op", op, "key", registerKey, "args", args)
}

// orAbsent returns what a trace has for a value of the register.
func orAbsent(value string) interface{} {
	if value == "" {
		return nil
	}
	return value
}
