//go:build simulation && linux

// Pauses a node, as SIGSTOP does. Its sockets still take data, and its clock goes on.

package rt

import (
	"strconv"
	"time"
)

func (h *host) isPaused() bool { return h.isUp() && h.process.simulated.IsPaused() }

// pause lasts for as many timeouts as the step's amount says.
func (h *host) pause(step *planRule) bool {
	if !h.isUp() || h.isPaused() {
		return false
	}
	duration := time.Duration(step.amount) * h.Timeout
	detail := "for " + strconv.FormatInt(duration.Milliseconds(), 10) + " ms"
	recordStep(step, "node %d is paused %s", h.id, detail)
	emitIn(Current(), h.driver.Scope, nil, "fault", "what", "pause", "peers", []int{h.id}, "detail", detail)
	h.process.simulated.Pause()
	time.AfterFunc(duration, h.process.resume)
	return true
}

func (p *nodeProcess) resume() {
	if !p.simulated.IsPaused() {
		return
	}
	if !p.killed {
		p.world.recordPhase("node %d continues", p.host.id)
	}
	p.simulated.Resume()
}
