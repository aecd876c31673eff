//go:build simulation

// Treats each address that a simulated test listens on as a peer, and assigns it the goroutines that serve its
// connections. This does not apply to the labs or to a recognized Raft, which identify their own peers.

package rt

import "strconv"

// netServer is an address that a test listens on, with all listeners that have had it.
type netServer struct {
	address      string
	scope        *Scope
	site         *Site // Of the first listener.
	isStarted    bool
	yieldsToRaft bool // Its test has a Raft, whose peers are the ones that count.
}

var (
	netServers     table[*netServer] // By test and address.
	netServerCount table[int]        // By test.
)

// serverAt is called for each new listener. Servers are numbered, because addresses can differ between replays. Their
// ids are no numbers, because the program may give those to peers of its own.
func serverAt(address string) *netServer {
	g := Current()
	if isLab || g.daemon != nil {
		return nil
	}
	test := hashString(g.Scope.Test)
	key := mix(test, hashString(address))
	if netServers.get(key) == nil {
		number := netServerCount.get(test)
		netServerCount.put(test, number+1)
		scope := NewScope(g.Scope.Test, nil, "s"+strconv.Itoa(number), 0)
		scope.isListener = true
		if names := peerNamesOf(scope.Test); names.areIDs {
			scope.Peer = nil // One of its log lines will name it.
		} else {
			names.inferred = true
		}
		netServers.put(key, &netServer{address: shortAddress(address), scope: scope, site: userSite(g), isStarted: scope.Peer == nil})
	}
	return netServers.get(key)
}

// admit makes a goroutine, and those that it starts from now on, part of the server. The goroutine of a test plays all
// parts, and a peer that the program has declared says more than an address. It is called with the recorder's lock.
func (s *netServer) admit(g *G) {
	if s == nil {
		return
	}
	if s.yieldsToRaft = s.yieldsToRaft || hasRaft(); s.yieldsToRaft || g.isTestOrMain() || g.Scope.Peer != nil && !g.Scope.isListener {
		return
	}
	if g.Scope = s.scope; !s.isStarted && s.scope.isListener {
		s.isStarted = true
		g.emit(s.site, "peer.start", "how", "fresh", "listener", s.address)
	}
}

// shortAddress omits the directory of a Unix socket, which is usually a temporary one.
func shortAddress(address string) string {
	for i := len(address) - 1; i >= 0; i-- {
		if address[i] == '/' {
			return address[i+1:]
		}
	}
	return address
}
