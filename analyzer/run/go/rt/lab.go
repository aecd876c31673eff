// Records the peers of the 6.824 / 6.5840 labs, their restarts, and the network faults that the lab's tester injects.

package rt

import (
	"fmt"
	"os"
	"reflect"
	"strconv"
	"strings"
	"time"
)

// labEnv prefixes the variables through which a tester informs peers that run as its child processes.
const labEnv = "PEERSCOPE_LAB_"

// labMu guards all lab state that goroutines share.
var labMu hiddenMutex

var (
	labNets    table[*labNet] // by test
	daemonTest = os.Getenv(labEnv + "TEST")
)

// labNet is the latest simulated network of a test.
type labNet struct {
	test                           string
	number, regrouped              int
	servers                        []*labServer
	names, ends                    table[*labServer] // by their own name, and by that of a ClientEnd
	receivers                      table[*labPeer]   // by the address of a Raft or a service
	groups                         table[*labGroup]
	snapshotTerms                  table[int] // by group and index, of the snapshots that peers have taken
	lossy, reordering, partitioned bool
	hasLongValues, failureReported bool
	clientCalls                    int // in progress
	requests, operations           queue
	retries                        retries
	layout                         logLayout // as reported by peers in other processes

	// Outside the labs, each cluster is a network.
	group       string
	highestTerm int
	isUnchecked bool
	isOfNodes   bool   // Its servers are the nodes of a scenario.
	noVote      string // The initial value of the vote, if ids are not mapped.
}

// labServer is a peer across its incarnations.
type labServer struct {
	net              *labNet
	group            string
	id, inc          int
	up, disconnected bool
	peer             *labPeer // nil if it runs in another process
	name             string   // outside the labs, its id as text
	isNumbered       bool     // that id is its number
	overwritten      castVote // the latest vote that a request for pre-votes has overwritten
	sizes            serverSizes
	hadSaved         bool // its Persister was not empty when it stopped
	hasNeverVoted    bool // the field for the vote still has its zero value
}

// labPeer is one incarnation.
type labPeer struct {
	server  *labServer
	scope   *Scope
	site    *Site
	ends    []uintptr
	members []int
	node    *raftNode // nil in the labs
	disk    interface{}
	stopped bool
	// A student's service has started it, and not the tester of Raft.
	hasOwnService bool
	raftShadow
}

// labTask is the lab state of one goroutine.
type labTask struct {
	booted            *labPeer
	callSite          *Site
	truncationSite    *Site // the first write that shortened the log, or else the first write to it
	hasShortenedLog   bool
	calling, handling *RPC
	messenger
	control            *ControlCall // the one that it handles
	reply              *RPC         // the latest reply, until it is used
	savedAt            *Site        // a write to disk that preceded the term of its vote
	logSavedAt         *Site        // a write to disk of a log that is not recorded yet
	clearedAt          *Site        // a write that cleared the vote, which a later one may have replaced
	snapshotSite       *Site        // where this critical section has stored the term of a snapshot, or else cut the log
	raisedTerm         bool         // in the current critical section
	dirty              Parts
	sites              [8]*Site // the latest assignment of each part
	held               int      // the number of locks held at the latest assignment
	firstAppended      int      // a task that records an append can also see those of other tasks
	appended, snapshot int      // the index of the entry or snapshot that the current call is about
	applying, inClerk  bool
	serviceStart       int // in a scenario, the index of the snapshot from which it restarts a service
	modelSteps         int
	service            *serviceTask
	encoder            encoderTask
	storeArguments     [2]interface{}
	replyWasPassed     bool // reply came from another goroutine
	heldAtReply        int  // the number of locks held when reply arrived
	replierMatch       int  // the matchIndex of the sender of reply, at the latest assignment
}

func labTaskOf(g *G) *labTask {
	t, ok := g.Lab.(*labTask)
	if !ok {
		t = &labTask{}
		g.Lab = t
	}
	return t
}

func labPeerOf(g *G) *labPeer {
	p, _ := g.Scope.Lab.(*labPeer)
	return p
}

// lockNet acquires labMu and returns the network of the running test, or of the test that it is a subtest of.
func lockNet() (*G, *labNet) {
	isLab = true
	g := Current()
	labMu.Lock()
	if p := labPeerOf(g); p != nil {
		return g, p.server.net
	}
	for test := g.Scope.Test; ; test = test[:strings.LastIndexByte(test, '/')] {
		if net := labNets.get(hashString(test)); net != nil {
			return g, net
		}
		if !strings.Contains(test, "/") {
			break
		}
	}
	net := &labNet{test: g.Scope.Test}
	labNets.put(hashString(net.test), net)
	return g, net
}

func forgetNet(g *G) {
	labMu.Lock()
	defer labMu.Unlock()
	if net := labNets.get(hashString(g.Scope.Test)); net != nil {
		previousReceivers = net.receivers
	}
	labNets.del(hashString(g.Scope.Test))
	forgetClusters(g.Scope.Test)
}

// previousReceivers outlives its test, because requests that are in flight still change the state of its peers.
var previousReceivers table[*labPeer]

func (net *labNet) receiver(v reflect.Value) *labPeer {
	if p := net.receivers.get(addressOf(v)); p != nil {
		return p
	}
	return previousReceivers.get(addressOf(v))
}

func addressOf(v reflect.Value) uint64 {
	if v.Kind() == reflect.Ptr || v.Kind() == reflect.Chan {
		return uint64(v.Pointer())
	}
	return 0
}

// labName formats the name of a server or an end.
func labName(v reflect.Value) string {
	if v = indirect(v); v.CanInt() {
		return strconv.Itoa(int(v.Int()))
	}
	return v.String()
}

func indirect(v reflect.Value) reflect.Value {
	for v.Kind() == reflect.Ptr || v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	return v
}

// splitServerName parses names such as "2", "server-100-2" and "ctrler2".
func splitServerName(name string) (group string, id int) {
	prefix := strings.TrimRight(name, "0123456789")
	id, _ = strconv.Atoi(name[len(prefix):])
	if group = strings.Trim(strings.TrimPrefix(prefix, "server"), "-"); group == "" {
		group = "0"
	}
	return group, id
}

func (net *labNet) server(group string, id int) *labServer {
	for _, s := range net.servers {
		if s.id == id && s.group == group {
			return s
		}
	}
	s := &labServer{net: net, group: group, id: id}
	net.servers = push(net.servers, s)
	return s
}

func (net *labNet) named(name interface{}) *labServer {
	text := labName(reflect.ValueOf(name))
	if net.names.get(hashString(text)) == nil {
		net.names.put(hashString(text), net.server(splitServerName(text)))
	}
	return net.names.get(hashString(text))
}

// regroup makes one cluster of the servers behind a peer's ends if their names, such as "ctlr-" and random text, did not.
func (net *labNet) regroup(ends reflect.Value) {
	first, last := net.target(ends.Index(0)), net.target(ends.Index(ends.Len()-1))
	if first == nil || last == nil || first.group == last.group {
		return
	}
	net.regrouped++
	prefix, _, _ := strings.Cut(first.group, "-")
	for i := 0; i < ends.Len(); i++ {
		if s := net.target(ends.Index(i)); s != nil {
			s.group, s.id = prefix+"-"+strconv.Itoa(net.regrouped), i
		}
	}
}

// target returns the server that a ClientEnd is connected to, or nil.
func (net *labNet) target(end reflect.Value) *labServer {
	if end.IsNil() {
		return nil
	}
	return net.ends.get(hashString(labName(end.Elem().FieldByName("endname"))))
}

func emitIn(g *G, scope *Scope, site *Site, name string, fields ...interface{}) {
	outer := g.Scope
	g.Scope = scope
	g.Emit(site, name, fields...)
	g.Scope = outer
}

func (net *labNet) fault(g *G, group, what string, fields ...interface{}) {
	net.retries.reset()
	emitIn(g, NewScope(net.test, net.cluster(group), nil, 0), nil, "fault", append([]interface{}{"what", what}, fields...)...)
}

func (s *labServer) envName() string { return labEnv + s.group + "_" + strconv.Itoa(s.id) }

func (s *labServer) start(g *G) {
	if !s.up && s.inc > 0 && daemonTest == "" {
		s.net.fault(g, s.group, "restart", "peers", []int{s.id})
	}
	s.up = true
}

func (s *labServer) stop(g *G) { s.stopAs(g, "killed") }

func (s *labServer) stopAs(g *G, how string) {
	if !s.up {
		return
	}
	scope := NewScope(s.net.test, s.net.cluster(s.group), s.id, s.inc)
	s.up = false
	s.inc++
	if s.peer != nil {
		scope, s.peer.stopped = s.peer.scope, true
		s.hadSaved = hasSavedState(s.peer.disk)
	} else {
		os.Setenv(s.envName(), strconv.Itoa(s.inc))
	}
	if !s.net.isUnchecked {
		emitIn(g, scope, nil, "peer.stop", "how", how)
	}
}

// NetMakeNetwork starts a new set of peers. Each Net function runs first in the labrpc function of the same name.
func NetMakeNetwork() {
	g, old := lockNet()
	defer labMu.Unlock()
	if g.daemon != nil {
		return // Its network only relays calls to the tester's.
	}
	net := &labNet{test: g.Scope.Test, number: old.number + 1}
	labNets.put(hashString(net.test), net)
	if daemonTest != "" {
		net.number, _ = strconv.Atoi(os.Getenv(labEnv + "NET"))
		return
	}
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, labEnv) {
			os.Unsetenv(name)
		}
	}
	os.Setenv(labEnv+"TEST", net.test)
	os.Setenv(labEnv+"NET", strconv.Itoa(net.number))
}

// MarkLab records that the program links the course's labrpc.
func MarkLab() {
	rec.Lock()
	defer rec.Unlock()
	if rec.open {
		rec.meta("lab", true)
	}
}

// NetMakeService assigns a service to the peer that was just started.
func NetMakeService(receiver interface{}) {
	g, net := lockNet()
	defer labMu.Unlock()
	if p, key := labTaskOf(g).booted, addressOf(reflect.ValueOf(receiver)); p != nil && net.receivers.get(key) == nil {
		net.receivers.put(key, p)
	}
}

// NetConnect notes which server an end leads to.
func NetConnect(end, server interface{}) {
	_, net := lockNet()
	defer labMu.Unlock()
	net.ends.put(hashString(labName(reflect.ValueOf(end))), net.named(server))
}

// NetAddServer notes that a server runs, possibly in another process.
func NetAddServer(name, _ interface{}) {
	g, net := lockNet()
	defer labMu.Unlock()
	labTaskOf(g).booted = nil
	net.named(name).start(g)
}

// NetDeleteServer records a crash. Testers call it before they copy the peer's disk.
func NetDeleteServer(name interface{}) {
	g, net := lockNet()
	defer labMu.Unlock()
	if s := net.named(name); s.up {
		net.fault(g, s.group, "crash", "peers", []int{s.id})
		s.disconnected = true
		s.stop(g)
	}
}

// NetCleanup stops the remaining peers.
func NetCleanup() {
	g, net := lockNet()
	defer labMu.Unlock()
	for _, s := range net.servers {
		s.stop(g)
	}
}

// NetReliable records whether the network drops messages.
func NetReliable(yes bool) {
	g, net := lockNet()
	defer labMu.Unlock()
	net.toggle(g, &net.lossy, !yes, "drop")
}

// NetLongReordering records whether the network reorders replies.
func NetLongReordering(yes bool) {
	g, net := lockNet()
	defer labMu.Unlock()
	net.toggle(g, &net.reordering, yes, "reorder")
}

func (net *labNet) toggle(g *G, fault *bool, on bool, what string) {
	if *fault == on {
		return
	}
	if *fault = on; on {
		net.fault(g, "0", what)
	} else if !net.lossy && !net.reordering && !net.partitioned {
		net.fault(g, "0", "heal", "peers", net.connected("0"))
	}
}

func (net *labNet) connected(group string) (ids []int) {
	for _, s := range net.servers {
		if s.group == group && !s.disconnected {
			ids = append(ids, s.id)
		}
	}
	return ids
}

// ModelStep charges a step of Porcupine's search about the two microseconds that it takes in real time.
func ModelStep() {
	t := labTaskOf(Current())
	if t.modelSteps++; t.modelSteps%500 == 0 {
		time.Sleep(time.Millisecond)
	}
}

// TesterPhase records the description of a test's next part.
func TesterPhase(name string) { Current().Emit(nil, "test.phase", "name", name) }

// TesterFatalf records the message of the tester's own Fatalf, which bypasses testing.T, at the line of the test.
func TesterFatalf(format string, args ...interface{}) {
	stack := callStack()
	caller := stack[1]
	for _, frame := range stack[1:] {
		if strings.HasSuffix(frame.File, "_test.go") {
			caller = frame
			break
		}
	}
	TracedTest{site: frameSite(caller)}.fatal(fmt.Sprintf(format, args...))
}

// TesterStart records a restart before the peer's new process records anything.
func TesterStart(group, id int) {
	g, net := lockNet()
	defer labMu.Unlock()
	if s := net.server(strconv.Itoa(group), id); s.inc > 0 {
		s.start(g)
	}
}

// TesterLink records that a peer is connected or disconnected.
func TesterLink(group, id int, connected bool) {
	g, net := lockNet()
	defer labMu.Unlock()
	net.server(strconv.Itoa(group), id).link(g, connected)
}

func (s *labServer) link(g *G, connected bool) {
	if !s.up || s.disconnected != connected {
		return
	}
	what := "connect"
	if s.disconnected = !connected; s.disconnected {
		what = "disconnect"
	}
	s.net.fault(g, s.group, what, "peers", []int{s.id})
}

// TesterPartition records a partition; its peers are those of the smaller side.
func TesterPartition(group int, larger, smaller []int) {
	g, net := lockNet()
	defer labMu.Unlock()
	if len(larger) < len(smaller) {
		larger, smaller = smaller, larger
	}
	if net.partitioned {
		net.fault(g, strconv.Itoa(group), "connect", "peers", larger)
	}
	net.partitioned = true
	net.fault(g, strconv.Itoa(group), "partition", "peers", smaller, "detail", []interface{}{larger, smaller})
}

// TesterHeal records that all peers of a group are connected.
func TesterHeal(group int) {
	g, net := lockNet()
	defer labMu.Unlock()
	for _, s := range net.servers {
		if s.group == strconv.Itoa(group) {
			s.disconnected = s.disconnected || net.partitioned
			s.link(g, true)
		}
	}
	net.toggle(g, &net.partitioned, false, "partition")
}

// Visit is a call during which a goroutine acts for a peer.
type Visit struct {
	g          *G
	outer      *Scope
	peer       *labPeer
	site       *Site
	term, role int // at the start of the call
	snapshot   int
}

func visit(g *G, p *labPeer, site *Site) Visit {
	v := Visit{g: g, outer: g.Scope, peer: p, site: site, snapshot: labTaskOf(g).snapshot}
	if p != nil {
		g.Scope, v.term, v.role = p.scope, p.term, p.role
	}
	return v
}

// BootPeer starts an incarnation, unless the caller is the service that has just started it.
func BootPeer(site *Site, clientEnds interface{}, group, me int, disk interface{}) Visit {
	g, net := lockNet()
	defer labMu.Unlock()
	ends := reflect.ValueOf(clientEnds)
	caller := labPeerOf(g)
	if caller != nil && caller.disk == disk {
		caller.hasOwnService = true
		return visit(g, caller, site)
	}
	if me < 0 || me >= ends.Len() || !Enabled() {
		return visit(g, caller, site)
	}
	net.regroup(ends)
	name := strconv.Itoa(group)
	if self := net.target(ends.Index(me)); self != nil {
		name = self.group
	}
	s := net.server(name, me)
	if s.isReplacedBy(disk, ends) {
		s.stop(g)
		net.renewGroup(name)
	}
	return visit(g, s.boot(g, site, ends, disk), site)
}

func (s *labServer) boot(g *G, site *Site, ends reflect.Value, disk interface{}) *labPeer {
	if s.peer != nil && !s.peer.stopped {
		s.stop(g)
	} else if daemonTest != "" {
		s.inc, _ = strconv.Atoi(os.Getenv(s.envName()))
		known, _ := strconv.Atoi(os.Getenv(labEnv + "LAYOUT"))
		layout |= logLayout(known)
	}
	s.start(g)
	p := &labPeer{server: s, site: site, disk: disk, scope: NewScope(s.net.test, s.net.cluster(s.group), s.id, s.inc)}
	p.scope.Lab, s.peer, labTaskOf(g).booted = p, p, p
	g.daemon.adopt(p)
	members, how := make([]int, ends.Len()), "fresh"
	for i := range members {
		members[i], p.ends = i, append(p.ends, ends.Index(i).Pointer())
	}
	if p.members = members; s.inc > 0 {
		how = "restarted"
	}
	emitIn(g, p.scope, site, "peer.start", "how", how, "members", members)
	return p
}

// EnterRaft starts a call of an exported method of Raft.
func EnterRaft(site *Site, raft interface{}) Visit {
	g, net := lockNet()
	defer labMu.Unlock()
	return visit(g, net.receiver(reflect.ValueOf(raft)), site)
}

// Kill ends the incarnation.
func (v Visit) Kill() Visit {
	labMu.Lock()
	defer labMu.Unlock()
	if v.peer != nil && !v.peer.stopped {
		v.peer.server.stop(v.g)
	}
	return v
}

// Leave ends the call.
func (v Visit) Leave() {
	if v.g.Scope != v.outer || v.g.Held() == 0 {
		// A snapshot may call a helper between its changes of the offset and of the log.
		flushState(v.g, v.snapshot == 0)
	}
	v.g.Scope, labTaskOf(v.g).snapshot = v.outer, v.snapshot
}
