// Assigns a log line to the peer that it names.
//
// A node must not be two peers, one named by its lines and one inferred from its listener. In each test, whichever
// comes first therefore supplies all ids. A lab or a recognized Raft always supplies them.

package rt

import "strconv"

// peerNames is what the lines of one test have said about its peers.
type peerNames struct {
	scopes   table[*Scope] // By the hash of a name.
	areIDs   bool          // A line has created a peer.
	inferred bool          // A listener has.
}

var (
	peerNamesByTest table[*peerNames]
	severalPeers    = &Scope{} // Stands for a name that several inferred peers have logged.
)

// peerNamesOf is called with the recorder's lock, or in a simulation.
func peerNamesOf(test string) *peerNames {
	key := hashString(test)
	if peerNamesByTest.get(key) == nil {
		peerNamesByTest.put(key, &peerNames{})
	}
	return peerNamesByTest.get(key)
}

// hiddenPeer is an attribute `peer` that a handler might have redacted, such as a client's address. The trace has a
// serial number in its place.
type hiddenPeer struct{ value interface{} }

// shownPeers has the hashes of the names that the trace has in clear.
var shownPeers table[bool]

func noteShownPeer(peer interface{}) {
	rec.Lock()
	defer rec.Unlock()
	shownPeers.put(hashString(loggedName(peer)), true)
}

func isShownPeer(peer interface{}) bool {
	rec.Lock()
	defer rec.Unlock()
	name := loggedName(peer)
	return name != "" && shownPeers.get(hashString(name))
}

func loggedName(peer interface{}) string {
	switch id := peer.(type) {
	case hiddenPeer:
		return loggedName(id.value)
	case string:
		return id
	case int64:
		return strconv.FormatInt(id, 10)
	case uint64:
		return strconv.FormatUint(id, 10)
	}
	return ""
}

// scopeOfLine returns the scope of a line that has this value as its attribute `peer`.
func (g *G) scopeOfLine(peer interface{}) *Scope {
	name, own := loggedName(peer), g.Scope
	if name == "" || isLab || g.daemon != nil {
		return own
	}
	rec.Lock()
	defer rec.Unlock()
	if nodes.size > 0 {
		return own
	}
	names, key := peerNamesOf(own.Test), hashString(name)
	if names.inferred {
		return names.inferredScope(key, own)
	}
	names.areIDs = true
	// A peer keeps its first id, even if a later line prints its name.
	scope := names.scopes.get(key)
	if scope == nil {
		if _, isHidden := peer.(hiddenPeer); isHidden {
			peer = "hidden" + strconv.Itoa(names.scopes.size+1)
		}
		scope = NewScope(own.Test, nil, peer, 0)
		names.scopes.put(key, scope)
	}
	if own.isListener && own.Peer == nil {
		own.Peer, own.id = scope.Peer, 0
	}
	return scope
}

// inferredScope learns a name from a goroutine that has a peer, and applies it to one that has none.
func (names *peerNames) inferredScope(key uint64, own *Scope) *Scope {
	switch known := names.scopes.get(key); {
	case known == severalPeers:
	case own.Peer == nil:
		if known != nil {
			return known
		}
	case known == nil:
		names.scopes.put(key, own)
	case known.Peer != own.Peer:
		names.scopes.put(key, severalPeers)
	}
	return own
}
