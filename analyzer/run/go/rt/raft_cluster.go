// Groups Raft peers into clusters, for implementations outside the 6.824 / 6.5840 labs. When a new peer has a known id,
// this file decides whether the old peer has restarted or a new cluster is using the same ids.

package rt

import (
	"math"
	"reflect"
	"strconv"
	"strings"
)

var nodeClusters []*labNet // of the running tests, oldest first; guarded by labMu

// peerName returns an id as text, or "" for none. An id that is a small number is also the peer's number in the trace.
func peerName(id interface{}) (text string, isNumbered bool) {
	switch v := indirect(reflect.ValueOf(id)); {
	case v.CanInt() && v.Int() >= 0:
		return strconv.FormatInt(v.Int(), 10), v.Int() <= math.MaxInt32
	case v.CanUint():
		return strconv.FormatUint(v.Uint(), 10), v.Uint() <= math.MaxInt32
	case v.Kind() == reflect.String:
		return v.String(), false
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8:
		return string(v.Bytes()), false
	}
	return "", false
}

// find returns the server with an id, if it has run or is listed as a member.
func (net *labNet) find(id interface{}) *labServer {
	text, _ := peerName(id)
	for _, s := range net.servers {
		if s.name == text && text != "" {
			return s
		}
	}
	return nil
}

// numberOf returns the trace's number for an id, or -1.
func (net *labNet) numberOf(id interface{}) int {
	if s := net.find(id); s != nil {
		return s.id
	}
	return -1
}

func (net *labNet) add(id interface{}) *labServer {
	s := net.find(id)
	if s == nil {
		s = &labServer{net: net, group: net.group, id: len(net.servers)}
		if s.name, s.isNumbered = peerName(id); s.isNumbered {
			s.id, _ = strconv.Atoi(s.name)
		}
		net.servers = push(net.servers, s)
	}
	return s
}

func (net *labNet) isRunning() bool {
	for _, s := range net.servers {
		if s.up {
			return true
		}
	}
	return false
}

// isVisibleIn reports whether the cluster belongs to a test, or to one that it is a subtest of.
func (net *labNet) isVisibleIn(test string) bool {
	return net.test == "" || strings.HasPrefix(test+"/", net.test+"/")
}

func (n *raftNode) sharesArgument(other *raftNode) bool {
	for _, own := range n.arguments {
		for _, theirs := range other.arguments {
			if sameObject(own, theirs) && addressOf(reflect.ValueOf(own)) != 0 {
				return true
			}
		}
	}
	return false
}

// fit ranks the evidence that a new Raft belongs to a cluster.
type fit int

const (
	unrelated        fit = iota
	hasNoMembers         // it waits to be added to a cluster
	reusesID             // of a stopped peer, and has nothing else in common with it
	listsMember          // its members include one of the cluster's
	reusesArguments      // of a stopped peer with its id, but has lost that peer's term
	isListed             // the cluster lists it, and it has not run yet
	isListedAndWired     // also, it shares an argument with a member
	keepsTerm            // of a stopped peer with its id
	keepsEverything      // the term and an argument of a peer with its id
)

func (n *raftNode) fit(net *labNet) fit {
	s, term := net.find(n.ID()), n.Read(PartTerm, 0)
	if s != nil && s.peer != nil {
		keeps, shares := term > 0 && term >= s.peer.term, n.sharesArgument(s.peer.node)
		switch {
		case keeps && shares:
			return keepsEverything
		case s.up:
		case keeps:
			return keepsTerm
		case shares && (term > 0 || net.isRunning()):
			return reusesArguments
		case net.isRunning():
			return reusesID
		}
		return unrelated
	}
	if !net.isRunning() {
		return unrelated
	}
	if s != nil {
		for _, member := range net.servers {
			if member.peer != nil && n.sharesArgument(member.peer.node) {
				return isListedAndWired
			}
		}
		return isListed
	}
	voters, _ := n.Members()
	for _, id := range voters {
		if net.find(id) != nil {
			return listsMember
		}
	}
	if len(voters) == 0 {
		return hasNoMembers
	}
	return unrelated
}

// findServer returns the server that the peer is an incarnation of, in the cluster that fits best or in a new one.
func (p *labPeer) findServer(g *G) *labServer {
	var found *labNet
	best, count := unrelated, 0
	for _, net := range nodeClusters {
		if net.isVisibleIn(p.scope.Test) {
			count++
			if fit := p.node.fit(net); fit > best || fit == best && fit == hasNoMembers {
				found, best = net, fit
			}
		}
	}
	if found == nil {
		found = &labNet{test: p.scope.Test, group: strconv.Itoa(count)}
		// Each process numbers the names for itself, so the clusters of a program's processes must stay apart.
		if name, isNumbered := peerName(p.node.ID()); !isNumbered && found.test == "" {
			found.group = name
		}
		nodeClusters = push(nodeClusters, found)
	} else if best == reusesID {
		found.uncheck(g, p.site, "a peer with new storage reuses the id of a stopped one")
	}
	return found.add(p.node.ID())
}

// forgetClusters releases the Rafts of a test that has ended. The caller holds labMu.
func forgetClusters(test string) {
	for i := len(nodeClusters) - 1; i >= 0; i-- {
		if nodeClusters[i].test == test {
			nodeClusters = removeAt(nodeClusters, i)
		}
	}
	for _, node := range nodes.nodes() {
		if node.value.scope.Test == test {
			nodes.del(node.key)
		}
	}
}

// numbers returns the numbers of ids in ascending order, each once.
func (net *labNet) numbers(ids []interface{}) []int {
	numbers := []int{}
	for _, id := range ids {
		number := net.add(id).id
		numbers = push(without(numbers, number), number)
		for i := len(numbers) - 1; i > 0 && numbers[i-1] > number; i-- {
			numbers[i], numbers[i-1] = numbers[i-1], number
		}
	}
	return numbers
}

func sameNumbers(a, b []int) bool {
	for i := 0; len(a) == len(b) && i < len(a); i++ {
		if a[i] != b[i] {
			return false
		}
	}
	return len(a) == len(b)
}

// readMembers reports whether the members have changed.
func (p *labPeer) readMembers() bool {
	voterIDs, learnerIDs := p.node.Members()
	voters, learners := p.server.net.numbers(voterIDs), p.server.net.numbers(learnerIDs)
	if sameNumbers(voters, p.node.voters) && sameNumbers(learners, p.node.learners) {
		return false
	}
	p.node.voters, p.node.learners, p.members = voters, learners, voters
	p.progress = make([][2]int, len(voters))
	return true
}

func (p *labPeer) recordMembers(g *G, site *Site) {
	labMu.Lock()
	defer labMu.Unlock()
	if !p.has(PartTerm) || !p.readMembers() || len(p.node.voters) == 0 {
		return
	}
	g.Emit(site, "config", "voters", p.node.voters, "learners", p.node.learners)
	net := p.server.net
	for _, s := range net.servers {
		for _, other := range nodeClusters {
			if twin := other.find(s.name); s.peer == nil && other != net && other.test == net.test && twin != nil && twin.up {
				const why = "a peer of another cluster is added as a member"
				net.uncheck(g, site, why)
				other.uncheck(g, site, why)
			}
		}
	}
}

// Interferes precedes a statement of a test that does what no peer could do, so that Raft's rules need not hold.
func Interferes(site *Site, how string) {
	g := Current()
	labMu.Lock()
	defer labMu.Unlock()
	for _, net := range nodeClusters {
		if net.isVisibleIn(g.Scope.Test) && net.isRunning() {
			net.uncheck(g, site, how)
		}
	}
}

// uncheck stops recording the state of a cluster. What was recorded so far is still checked.
func (net *labNet) uncheck(g *G, site *Site, why string) {
	if net.isUnchecked {
		return
	}
	net.isUnchecked = true
	test := ""
	if net.test != "" {
		test = " in `" + net.test + "`"
	}
	Gap(site, "Raft's rules after "+site.Src+test+", where "+why)
	for _, s := range net.servers {
		if s.peer != nil && net.isOfNodes {
			s.peer.Mapped = 0
			s.peer.scope.SetTerm(-1)
		} else if s.peer != nil {
			s.peer.detach(g, site)
		}
	}
}

// detach ends a peer in the trace. Its goroutines continue without a peer. Unlike `lost`, this does not weaken the
// checks of other clusters.
func (p *labPeer) detach(g *G, site *Site) {
	if !p.stopped {
		emitIn(g, p.scope, site, "peer.stop", "how", "detached")
	}
	p.Mapped = 0
	p.scope.SetTerm(-1)
	p.rename(nil, nil, 0)
}

// rename changes the peer of a scope that goroutines already have.
func (p *labPeer) rename(cluster, peer interface{}, inc int) {
	rec.Lock()
	defer rec.Unlock()
	p.scope.Test, p.scope.Cluster, p.scope.Peer, p.scope.Inc, p.scope.id = p.server.net.test, cluster, peer, inc, 0
}
