//go:build simulation && linux

// Ends a TCP connection whose link stays cut, by keep-alive or because its data is not acknowledged. The rules and
// defaults are those of tcp(7). analyzer/run/rust/scheduler/sockets/timeouts.rs has the same for Rust.

package rt

import (
	"runtime"
	"syscall"
	"time"
)

const (
	tcpUserTimeout = 18
	// For how long Linux retransmits, with the default of tcp_retries2.
	retransmissionTime = 924600 * time.Millisecond
)

// socketOption returns the latest value that the program has set, or else the default.
func socketOption(s *runtime.PeerscopeSocket, level, name uintptr, initial int32) time.Duration {
	for set := s.Options; set != nil; set = set.Earlier {
		if set.Name == [2]uintptr{level, name} {
			return time.Duration(max(set.Value[0], 0))
		}
	}
	return time.Duration(initial)
}

// givesUpAt returns the time at which one end of a connection times out if its link stays as it is, or 0 for never.
func givesUpAt(end *runtime.PeerscopeSocket) uint64 {
	if !end.IsCut() || end.IsUnix || end.HasEnded() {
		return 0
	}
	state := socketOf(end)
	userTimeout := socketOption(end, syscall.IPPROTO_TCP, tcpUserTimeout, 0) * time.Millisecond
	// Linux sends no probes while it retransmits.
	if state.unacknowledgedSince != 0 {
		if userTimeout > 0 {
			return state.unacknowledgedSince + uint64(userTimeout)
		}
		return state.unacknowledgedSince + uint64(retransmissionTime)
	}
	if socketOption(end, syscall.SOL_SOCKET, syscall.SO_KEEPALIVE, 0) == 0 {
		return 0
	}
	idle := socketOption(end, syscall.IPPROTO_TCP, syscall.TCP_KEEPIDLE, 7200) * time.Second
	interval := socketOption(end, syscall.IPPROTO_TCP, syscall.TCP_KEEPINTVL, 75) * time.Second
	probes := socketOption(end, syscall.IPPROTO_TCP, syscall.TCP_KEEPCNT, 9)
	if userTimeout > 0 {
		// That replaces the number of probes, but one must stay unanswered.
		return state.heardAt + uint64(max(userTimeout, idle+interval))
	}
	return state.heardAt + uint64(idle+probes*interval)
}

// noteUnacknowledged follows a write on a link that is cut in at least one direction.
func (w *world) noteUnacknowledged(from *runtime.PeerscopeSocket, arrives bool) {
	if arrives {
		socketOf(from.Peer).heardAt = now()
	}
	if state := socketOf(from); state.unacknowledgedSince == 0 {
		state.unacknowledgedSince = now()
		w.watchExpiry(from)
	}
}

func (w *world) onOption(s *runtime.PeerscopeSocket) {
	w.noteOptionGaps(s)
	w.watchExpiry(s)
}

// watchExpiry moves the timer forward if this end gives up before it fires.
func (w *world) watchExpiry(end *runtime.PeerscopeSocket) {
	at := givesUpAt(end)
	if at == 0 || w.expiry != nil && w.expiryAt <= at {
		return
	}
	w.cancelExpiry()
	// The timer belongs to no node, and the plan must not see it: a run in which it never fires is as without it.
	node, hooks := runtime.PeerscopeOwnNode(), runtime.PeerscopeHooks
	runtime.PeerscopeSetNode(nil)
	runtime.PeerscopeHooks.Clock, runtime.PeerscopeHooks.Timer = nil, nil
	w.expiry = time.AfterFunc(time.Duration(at-min(at, now())), w.expireConnections)
	w.expiryAt = at
	runtime.PeerscopeHooks = hooks
	runtime.PeerscopeSetNode(node)
}

func (w *world) cancelExpiry() {
	if w.expiry != nil {
		w.expiry.Stop()
		w.expiry = nil
	}
}

// expireConnections times out the ends that are due, and sets the timer for the next one.
func (w *world) expireConnections() {
	w.cancelExpiry()
	for _, end := range w.ends {
		if at := givesUpAt(end); at != 0 && at <= now() {
			end.TimeOut()
		}
		w.watchExpiry(end)
	}
}
