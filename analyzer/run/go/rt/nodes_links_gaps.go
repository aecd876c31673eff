//go:build simulation && linux

// Reports the uses of sockets that the faults of links miss.

package rt

import (
	"runtime"
	"syscall"
)

func (w *world) noteSocketGaps(event runtime.PeerscopeSocketEvent, s *runtime.PeerscopeSocket) {
	switch event {
	case runtime.PeerscopeConnected:
		if _, _, isBetweenNodes := linkOf(s.Node, s.Peer.Node); isBetweenNodes && s.IsUnix {
			w.linkGap("partitions for new connections of Unix sockets, because those do not wait for their link; connect the nodes with TCP")
		}
	case runtime.PeerscopeAccepted, runtime.PeerscopeRead, runtime.PeerscopeWrote:
		if hostOf(s.Node) == nil && hostOf(runtime.PeerscopeOwnNode()) != nil {
			w.linkGap("faults of a socket that a node uses, because no node has opened it; open it in `Start`")
		}
	}
}

// noteOptionGaps follows a setsockopt.
func (w *world) noteOptionGaps(s *runtime.PeerscopeSocket) {
	if hostOf(s.Node) == nil || s.IsDatagram {
		return
	}
	const rest = " during a partition, because the simulated TCP ignores that option; use a deadline instead"
	switch set := s.Options; set.Name {
	case [2]uintptr{syscall.IPPROTO_TCP, syscall.TCP_SYNCNT}:
		w.linkGap("the effect of `TCP_SYNCNT`" + rest)
	case [2]uintptr{syscall.SOL_SOCKET, syscall.SO_LINGER}:
		if closeWaits := set.Value[0] != 0 && set.Value[1] != 0; closeWaits {
			w.linkGap("the effect of `SO_LINGER`" + rest)
		}
	}
}

// linkGap records a gap once.
func (w *world) linkGap(text string) {
	if !w.linkGaps.get(hashString(text)) {
		w.linkGaps.put(hashString(text), true)
		Gap(nil, text)
	}
}
