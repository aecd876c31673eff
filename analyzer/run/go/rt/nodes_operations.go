//go:build simulation && linux

// Runs the test's own actions on the nodes of a scenario: Admin and the named operations.

package rt

import "fmt"

// A step has an amount below this, which selects the operation and seeds its arguments.
const operationDraws = 1000

// ownCall is one call of Admin, or of an operation.
type ownCall struct {
	node      *Node
	operation Operation
	random    Random
}

func (c *ownCall) runAdmin() { c.node.host.Admin(c.node) }

func (c *ownCall) runOperation() {
	c.record("trace", "begun", "begins")
	if err := c.operation.Run(c.node, &c.random); err != nil {
		c.record("warn", "error", fmt.Sprintf("returns an error: %.200v", err))
		return
	}
	c.record("trace", "ok", "succeeds")
}

// record lets a search tell which operations never succeed.
func (c *ownCall) record(level, outcome, what string) {
	name := c.operation.Name
	text := fmt.Sprintf("operation `%s` %s", name, what)
	Current().Emit(nil, "log", "msg", text, "level", level, "topic", "operation", "operation", name, "outcome", outcome)
}

func (w *world) executeOwnAction(step *planRule, h *host) bool {
	switch step.action {
	case "admin":
		return w.leader().startAdmin(step)
	case "operation":
		return h.startOperation(step)
	case "operation-behind":
		return w.furthestBehind().startOperation(step)
	}
	return false
}

func (h *host) startAdmin(step *planRule) bool {
	if h.Admin == nil || !h.canServe() {
		return false
	}
	recordStep(step, "Admin runs for node %d", h.id)
	h.spawnCall("Admin", (&ownCall{node: h.node}).runAdmin)
	return true
}

func (h *host) startOperation(step *planRule) bool {
	if len(h.Operations) == 0 || !h.canServe() {
		return false
	}
	call := &ownCall{node: h.node, operation: h.operationFor(step.amount)}
	// The arguments do not depend on the other steps, so they stay while a scenario shrinks.
	call.random.state = uint64(h.dice("operation", int(step.amount)))
	recordStep(step, "operation `%s` runs for node %d", call.operation.Name, h.id)
	h.spawnCall(call.operation.Name, call.runOperation)
	return true
}

// operationFor gives each operation a range of amounts, whose length is in proportion to its weight.
func (s System) operationFor(amount uint64) Operation {
	total := 0
	for _, operation := range s.Operations {
		total += max(operation.Weight, 1)
	}
	rest := int(amount%operationDraws) * total / operationDraws
	for _, operation := range s.Operations {
		rest -= max(operation.Weight, 1)
		if rest < 0 {
			return operation
		}
	}
	panic("the weights do not add up")
}

// furthestBehind returns a node that is cut off or paused, or else the follower that has applied the least.
func (w *world) furthestBehind() *host {
	leader := w.leader()
	behind := w.next(leader)
	for _, h := range w.hosts {
		if h.isUp() && w.isCutOff(h) {
			return h
		}
		if h != leader && h.isUp() && h.applied < behind.applied {
			behind = h
		}
	}
	return behind
}

func (h *host) failCheck(format string, args ...interface{}) {
	h.fail(causeOther, userSite(Current()), format, args...)
}
