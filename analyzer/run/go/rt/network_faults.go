//go:build simulation

// Injects network faults, such as late, split or lost writes, into simulated sockets. The plan of a provoked run (see
// plan.go) says which writes to disturb. It identifies a connection by the source line at which its server listens.

package rt

import (
	"runtime"
	"strconv"
	"strings"
	"time"
)

const (
	arrivesLate effect = "late"
	isSplit     effect = "split"
	isLost      effect = "lose"
	isRepeated  effect = "repeat"
	resets      effect = "reset"
	partitions  effect = "partition"
)

// server is a listener or a bound datagram socket.
type server struct {
	site     *Site
	cutUntil uint64 // The end of its partition.

	latest, latestAt uint64 // A hash of its latest datagram and the sender, and the time of that.
}

var (
	servers              table[*server] // By socket.
	hasSent              [2]bool        // On a stream, and as a datagram.
	hasResent            bool
	streamServers        = "\t" // The lines of those that have had a write, between tabs.
	protocolNames        = [2]string{"streams", "datagrams"}
	faultsOfEachProtocol = [2][]effect{{resets, partitions, arrivesLate, isSplit}, {partitions, isLost, arrivesLate, isRepeated}}
)

// serverOf returns the server that a socket belongs to, or nil.
func serverOf(s *runtime.PeerscopeSocket) *server {
	if s.Listener != nil {
		s = s.Listener
	}
	known := servers.get(s.ID)
	if known == nil && s.Origin != nil {
		known = &server{}
		frames := runtime.CallersFrames(s.Origin)
		for more := true; more && known.site == nil; {
			var frame runtime.Frame
			if frame, more = frames.Next(); isUserFrame(frame) {
				known.site = frameSite(frame)
			}
		}
		servers.put(s.ID, known)
	}
	return known
}

// senderOrCreator avoids making a task of a library's goroutine, such as one of net/http. Nothing is known about the
// waits of such a task, so it could hide a hang.
func senderOrCreator() *G {
	rec.Lock()
	g := knownTask()
	if g == nil {
		g = creator()
	}
	if rec.Unlock(); g == nil {
		return Current()
	}
	return g
}

// note sets a key of the trace's header, from which the search learns what it can disturb.
func note(key string, value interface{}) {
	rec.Lock()
	if rec.open {
		rec.meta(key, value)
	}
	rec.Unlock()
}

// noteResending recognizes a program that expects datagrams to get lost: after a wait, it repeats its latest one.
func noteResending(target *server, from *runtime.PeerscopeSocket, bytes []byte) {
	const shortestWait = uint64(time.Millisecond)
	sum := mix(from.ID, hashString(string(bytes)))
	if !hasResent && sum == target.latest && now() >= target.latestAt+shortestWait {
		hasResent = true
		note("resends", true)
	}
	target.latest, target.latestAt = sum, now()
}

func chooseFault(from, to *runtime.PeerscopeSocket, bytes []byte) (fault runtime.PeerscopeFault) {
	target, protocol, size := serverOf(to), 0, len(bytes)
	if to.IsDatagram {
		protocol = 1
	}
	sender := serverOf(from)
	if target == nil {
		target = sender
	}
	if target == nil || target.site == nil {
		return fault
	}
	g := senderOrCreator()
	if g.test != nil && g.test.ended {
		return fault
	}
	if !hasSent[protocol] {
		hasSent[protocol] = true
		note(protocolNames[protocol], true)
	}
	if to.IsDatagram {
		noteResending(target, from, bytes)
	} else if !strings.Contains(streamServers, "\t"+target.site.Src+"\t") {
		streamServers += target.site.Src + "\t"
		note("stream_servers", streamServers)
	}
	for _, does := range faultsOfEachProtocol[protocol] {
		// A Unix socket never loses, repeats or reorders a datagram, and one byte cannot be split.
		if to.IsUnix && to.IsDatagram || does == isSplit && size < 2 {
			continue
		}
		nth, rule, draw := plan.arrive(target.site, inRequest, does, g.Scope)
		if rule == nil {
			continue
		}
		switch does {
		case arrivesLate:
			fault.Late = int64(rule.duration)
		case isSplit:
			fault.SplitAt = 1 + int(draw>>32)%(size-1)
		case isLost:
			fault.IsLost = true
		case isRepeated:
			fault.IsRepeated = true
		case resets:
			fault.Resets = true
		case partitions:
			target.cutUntil = now() + rule.duration
		}
		detail := "network fault `" + string(does) + "` at " + target.site.Src
		if rule.duration > 0 {
			detail += " for " + strconv.FormatFloat(float64(rule.duration)/1e6, 'f', -1, 64) + " ms"
		}
		Current().Emit(target.site, "fault", "what", "network", "detail", detail, "point", string(inRequest), "network", string(does), "for", rule.duration, "rule", rule.index, "nth", nth)
	}
	for _, end := range [2]*server{sender, target} {
		// TCP sends again until the partition heals.
		if end != nil && end.cutUntil > now()+uint64(fault.Late) {
			fault.Late, fault.IsLost, fault.IsRepeated = int64(end.cutUntil-now()), true, false
		}
	}
	if fault.Late > 0 {
		AfterFunc(time.Duration(fault.Late), to.Wake)
	}
	return fault
}
