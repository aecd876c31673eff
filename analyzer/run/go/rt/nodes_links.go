//go:build simulation && linux

// The network between the nodes of a scenario. As with TCP, a connection loses and reorders nothing: its data waits
// until the link works again. Clients always reach every node.

package rt

import (
	"runtime"
	"time"
)

type (
	sendHook   = func(from, to *runtime.PeerscopeSocket, bytes []byte) runtime.PeerscopeFault
	socketHook = func(runtime.PeerscopeSocketEvent, *runtime.PeerscopeSocket)
)

const (
	untilHealed = int64(1000 * time.Hour)
	// Beyond this many writes within twenty timeouts, the network is congested. A livelock would otherwise take minutes.
	uncongestedWrites = 2500
)

type links struct {
	isCut  [maxNodes][maxNodes]bool // By sender and receiver.
	delays linkDelays
	noise  [maxNodes]dice
	ends   []*runtime.PeerscopeSocket // Both ends of each connection between two nodes.

	period, writes uint64

	expiry   *time.Timer // Fires when the next connection may time out.
	expiryAt uint64
	linkGaps table[bool] // By the hash of their text.
}

type linkDelays struct {
	latency     [maxNodes]time.Duration // The longest, of a write from or to that node.
	latePercent int
}

func (w *world) connect() {
	for id := range w.noise {
		w.noise[id] = w.dice("link", id)
	}
	runtime.PeerscopeOnSend, runtime.PeerscopeOnSocket = w.onSend, w.onSocket
	runtime.PeerscopeOnConnect, runtime.PeerscopeOnOption = w.onConnect, w.onOption
}

func (w *world) disconnect() {
	runtime.PeerscopeOnConnect, runtime.PeerscopeOnOption = nil, nil
	w.cancelExpiry()
}

// worksBothWays reports whether a node can get a reply from another.
func (w *world) worksBothWays(a, b int) bool { return !w.isCut[a][b] && !w.isCut[b][a] }

// linkOf returns the ids of two different nodes.
func linkOf(from, to *runtime.PeerscopeNode) (sender, receiver int, ok bool) {
	a, b := hostOf(from), hostOf(to)
	if a == nil || b == nil || a == b {
		return 0, 0, false
	}
	return a.id, b.id, true
}

func (w *world) onConnect(from *runtime.PeerscopeNode, server *runtime.PeerscopeSocket, port int) int64 {
	sender, receiver := hostOf(from), w.hostOfPort(port)
	if server != nil {
		receiver = hostOf(server.Node)
	}
	if sender == nil || receiver == nil || w.worksBothWays(sender.id, receiver.id) {
		return 0
	}
	return int64(w.Timeout)
}

// hostOfPort returns the node whose method Port gives this port, or nil.
func (w *world) hostOfPort(port int) *host {
	id := (port - firstPort) % portsApart
	if port < firstPort || id >= w.Nodes {
		return nil
	}
	return w.hosts[id]
}

func (w *world) onSocket(event runtime.PeerscopeSocketEvent, s *runtime.PeerscopeSocket) {
	onSocket(event, s)
	w.noteSocketGaps(event, s)
	if event == runtime.PeerscopeRead {
		if s.Node == &w.clients.simulated && s.Peer != nil {
			w.answering = hostOf(s.Peer.Node)
		} else if socketOf(s).isOfClient {
			Current().isRequested = true
		}
	} else if event == runtime.PeerscopeConnected {
		socketOf(s.Peer).isOfClient = s.Node == &w.clients.simulated
		if _, _, ok := linkOf(s.Node, s.Peer.Node); ok {
			w.ends = push(push(w.ends, s), s.Peer)
			w.updateHold(s)
			w.updateHold(s.Peer)
		}
	}
}

func (w *world) onSend(from, to *runtime.PeerscopeSocket, bytes []byte) (fault runtime.PeerscopeFault) {
	if from.Node != nil && to.Node != nil && from.Node != to.Node {
		fault.Tag = recordMessage(from, processOf(from.Node).scope.Peer, processOf(to.Node).scope.Peer, bytes)
	}
	if a, b, ok := linkOf(from.Node, to.Node); ok {
		fault.Late, fault.IsLost = int64(w.latency(a, b)), w.isCut[a][b]
		wakeAfter(to, fault.Late)
		if !from.IsDatagram && !w.worksBothWays(a, b) {
			w.noteUnacknowledged(from, !w.isCut[a][b])
		}
	}
	return fault
}

// wakeAfter uses a timer of no node, because data still arrives after its sender has crashed.
func wakeAfter(s *runtime.PeerscopeSocket, wait int64) {
	defer runtime.PeerscopeSetNode(runtime.PeerscopeOwnNode())
	runtime.PeerscopeSetNode(nil)
	time.AfterFunc(time.Duration(wait), s.Wake)
}

func (w *world) latency(from, to int) time.Duration {
	noise := &w.noise[from]
	longest := max(w.scaled(time.Millisecond), w.delays.latency[from], w.delays.latency[to])
	if w.writes++; w.period != now()/uint64(20*w.Timeout) {
		w.period, w.writes = now()/uint64(20*w.Timeout), 0
	}
	if w.writes > uncongestedWrites {
		longest = max(longest, w.Timeout/10)
	}
	if noise.below(100) < w.delays.latePercent {
		longest = 3 * w.Timeout
	}
	return 50*time.Microsecond + noise.upTo(longest)
}

// updateHold applies the state of its link to one end of a connection. After a partition, each sender retransmits in
// its own time.
func (w *world) updateHold(end *runtime.PeerscopeSocket) {
	from, to, _ := linkOf(end.Peer.Node, end.Node)
	if isCut := !w.worksBothWays(from, to); isCut != end.IsCut() {
		end.SetCut(isCut)
		state := socketOf(end)
		state.heardAt, state.unacknowledgedSince = now(), 0
	}
	if w.isCut[from][to] {
		end.Hold(untilHealed)
	} else if end.HeldFor() > untilHealed/2 && !end.IsClosed() {
		wait := 1 + int64(w.noise[from].upTo(w.Timeout>>(4*w.noise[from].below(3))))
		end.Hold(wait)
		wakeAfter(end, wait)
	}
}

func (w *world) setCuts(cuts [maxNodes][maxNodes]bool) {
	if w.isCut != [maxNodes][maxNodes]bool{} {
		w.recordFault("heal", w.hosts...)
	}
	w.isCut = cuts
	for _, end := range w.ends {
		w.updateHold(end)
	}
	w.expireConnections()
}

// dropUnsent precedes a loss of power, after which the node cannot send again what a cut link has held back.
func (h *host) dropUnsent() {
	for _, end := range h.ends {
		if end.Peer.Node == &h.process.simulated {
			end.DropHeld()
		}
	}
}

func (w *world) heal() { w.setCuts([maxNodes][maxNodes]bool{}) }

// isCutOff reports whether a node can exchange messages with fewer than a majority, itself included.
func (w *world) isCutOff(h *host) bool {
	if h.isPaused() {
		return true
	}
	reached := 0
	for other := range w.hosts {
		if w.worksBothWays(h.id, other) {
			reached++
		}
	}
	return 2*reached <= w.Nodes
}

// partition replaces any earlier one.
func (w *world) partition(step *planRule, h *host) bool {
	var cuts [maxNodes][maxNodes]bool
	instead, next := "", w.hosts[(h.id+1)%w.Nodes]
	if w.isCut != cuts {
		instead = " instead"
	}
	sends, receives := step.action != "one-way" || step.amount == 0, step.action != "one-way" || step.amount != 0
	side := []*host{h}
	switch {
	case step.action == "heal" && w.isCut != cuts:
		recordStep(step, "the partition heals")
		w.heal()
		return true
	case step.action == "isolate":
		recordStep(step, "node %d is cut off%s", h.id, instead)
	case step.action == "one-way" && sends:
		recordStep(step, "node %d can receive but not send%s", h.id, instead)
	case step.action == "one-way":
		recordStep(step, "node %d can send but not receive%s", h.id, instead)
	case step.action == "split" && w.Nodes > 3:
		recordStep(step, "nodes %d and %d are cut off together%s", h.id, next.id, instead)
		side = push(side, next)
	case step.action == "split":
		recordStep(step, "the link between nodes %d and %d is cut%s", h.id, next.id, instead)
		cuts[h.id][next.id], cuts[next.id][h.id] = true, true
		w.setCuts(cuts)
		w.recordFault("drop", h, next)
		return true
	default:
		return false
	}
	for _, inside := range side {
		for _, other := range w.hosts {
			if other != h && other != side[len(side)-1] {
				cuts[inside.id][other.id], cuts[other.id][inside.id] = sends, receives
			}
		}
	}
	w.setCuts(cuts)
	w.recordFault("partition", side...)
	return true
}

func (w *world) slowDown(step *planRule, h *host) bool {
	longest := w.scaled(time.Duration(step.amount) * time.Millisecond)
	switch step.action {
	case "slow-network":
		recordStep(step, "from now on, messages take up to %d ms", longest.Milliseconds())
		for id := range w.hosts {
			w.delays.latency[id] = max(w.delays.latency[id], longest)
		}
	case "slow-link":
		recordStep(step, "from now on, the messages of node %d take up to %d ms", h.id, longest.Milliseconds())
		w.delays.latency[h.id] = longest
	case "late-requests":
		recordStep(step, "from now on, %d%% of the messages are up to %d ms late", step.amount, 3*w.Timeout.Milliseconds())
		w.delays.latePercent = int(step.amount)
	case "slow-disk":
		recordStep(step, "from now on, a sync of node %d takes up to %d ms", h.id, longest.Milliseconds())
		h.slowDisk = longest
	default:
		return false
	}
	return true
}

func (w *world) reset(step *planRule, h *host) (hasEffect bool) {
	for _, end := range w.ends {
		hasEffect = hostOf(end.Node) == h && end.Break() || hasEffect
	}
	if hasEffect {
		recordStep(step, "the connections of node %d are reset", h.id)
	}
	return hasEffect
}
