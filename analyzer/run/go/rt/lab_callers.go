// Chooses the source line of an event that happens inside a helper, such as setTerm or a wrapper around an RPC. The
// event gets the line that called the helper, because a bug is more likely to be there.

package rt

import "runtime"

// Relay is a set of things that a line does only on behalf of its caller.
type Relay uint8

// RelayCaller marks every line that calls a setter or a wrapper.
const (
	RelayCaller Relay = 1 << iota
	RelayWrite
	RelayRequest
	RelaySave
	RelayLock
)

const (
	maxRelays = 3
	// relayFrames covers maxRelays callers, the runtime's own frames, and those of `defer` and `go`.
	relayFrames = maxRelays + 7
)

var (
	relays         table[Relay] // by the hash of "file:line"
	hasLockWrapper bool
)

// DeclareRelay runs during package initialization.
func DeclareRelay(src string, kind Relay) {
	// A schedule may name the wrapper's own line, and count the arrivals from all its callers.
	if kind == RelayLock && plan.names(src) {
		return
	}
	hasLockWrapper = hasLockWrapper || kind == RelayLock
	relays.put(hashString(src), relays.get(hashString(src))|kind)
}

// decidedAt returns the first line up the stack that does more than relay, with the lines below it as its `via`.
// Its caller must be the function that the line of site calls.
func decidedAt(site *Site, kind Relay) *Site {
	if relays.get(hashString(site.Src))&kind == 0 {
		return site
	}
	// Return addresses determine the inlined frames too.
	key := site.key + uint64(kind)
	for frame, depth := framePointer(), 0; frame != nil && depth < relayFrames; frame, depth = frame.caller, depth+1 {
		key = (key^key>>32)*0x9e3779b97f4a7c15 + frame.returnTo
	}
	rec.Lock()
	decided := sitesByCallers.get(key)
	rec.Unlock()
	if decided != nil {
		return decided
	}
	src, chain := site.Src, site.key
	var via []string
	// Resolving a frame is slow, and most chains end at the first or second one.
	var pcs [relayFrames]uintptr
	frames := runtime.CallersFrames(pcs[:runtime.Callers(4, pcs[:])])
	for frame, _ := frames.Next(); frame.PC != 0; frame, _ = frames.Next() {
		caller := frameSite(frame).Src
		if kind == RelayLock && caller == src {
			continue // RLock adds a frame.
		}
		if len(via) == maxRelays || relays.get(hashString(src))&kind == 0 || relays.get(hashString(caller)) == 0 {
			break
		}
		src, via, chain = caller, append([]string{src}, via...), chain*0x9e3779b97f4a7c15+hashString(caller)
	}
	decided = siteVia(chain, src, via)
	rec.Lock()
	defer rec.Unlock()
	decided.Name, decided.class, decided.handoff = site.Name, site.class, site.handoff
	sitesByCallers.put(key, decided)
	return decided
}

func siteVia(key uint64, src string, via []string) *Site {
	site := At(key, src, "")
	rec.Lock()
	defer rec.Unlock()
	site.via = via
	return site
}

// ReplyStep is a statement of a handler that affects its reply.
type ReplyStep uint8

// The steps. Accepts includes a verdict that is computed.
const (
	Returns ReplyStep = iota
	Refuses
	Accepts
)

// ReplyAt gives the line of the reply. An early return decides it only if the request was not accepted before.
func ReplyAt(site *Site, step ReplyStep) {
	if call := labTaskOf(Current()).handling; call != nil && (step != Returns || !call.accepted) {
		call.site, call.accepted = site, step == Accepts
	}
}

// Decides precedes a return of a function that a handler's conditions call, such as a comparison of two logs.
func Decides(site *Site) {
	if call := labTaskOf(Current()).handling; call != nil {
		call.predicate = site
	}
}

// replySite returns the line of the reply. It includes that of the last predicate.
func (call *RPC) replySite() *Site {
	if call.site == nil || call.predicate == nil {
		return call.site
	}
	return siteVia(mix(call.site.key, call.predicate.key), call.site.Src, []string{call.predicate.Src})
}

// Restores starts a function that decodes the persistent state. Its line becomes that of the restored state.
func Restores(site *Site) {
	if p := labPeerOf(Current()); p != nil && !p.ready {
		p.noteRestore(site)
	}
}

func (p *labPeer) noteRestore(site *Site) {
	if p.restoreSite == nil {
		p.restoreSite = site
	} else if p.node != nil && site != p.restoreSite {
		// A lab has one blob of state. A node can keep its log in a file of its own, and we do not know which that is.
		p.hasSeveralRestores = true
	}
}
