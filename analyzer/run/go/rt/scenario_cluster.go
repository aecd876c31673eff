//go:build simulation

// The peers and the network of a scenario. It uses only the lab's public interface, through reflection, because the
// types differ between the editions. A simulation runs one goroutine at a time, so nothing here needs a lock.

package rt

import (
	"fmt"
	"reflect"
	"runtime"
	"strconv"
	"time"
	"unsafe"
)

// labRaft is what the Raft of every edition has.
type labRaft interface {
	Start(command interface{}) (index, term int, isLeader bool)
	GetState() (term int, isLeader bool)
}

type labNetwork interface {
	Connect(end, server interface{})
	Enable(end interface{}, enabled bool)
	DeleteServer(server interface{})
	Cleanup()
}

// labInterface has the constructors of one lab.
type labInterface struct {
	makePeer, makeNetwork, makeServer, makeService reflect.Value
	// makeClerk is valid if the peers are key/value servers.
	makeClerk reflect.Value
	isSharded bool
	// makeChannel returns an apply channel, and a function that receives from it.
	makeChannel func() (interface{}, func() (interface{}, bool))
}

// OfferRaft is called while a package with a Raft is initialized.
func OfferRaft[E, P, M, R any](makeRaft func([]*E, int, *P, chan M) R, asks bool, makeNetwork, makeServer, makeService interface{}) {
	testerAsks = asks
	lab := offerLab(makeRaft, makeNetwork, makeServer, makeService)
	lab.makeChannel = makeApplyChannel[M]
	// A service replaces the other offer.
	runtime.PeerscopeRaftScenario = lab.runScenario
}

func offerLab(makePeer, makeNetwork, makeServer, makeService interface{}) *labInterface {
	lab := &labInterface{
		makePeer:    reflect.ValueOf(makePeer),
		makeNetwork: reflect.ValueOf(makeNetwork),
		makeServer:  reflect.ValueOf(makeServer),
		makeService: reflect.ValueOf(makeService),
	}
	runtime.PeerscopeScenario = lab.runScenario
	return lab
}

func makeApplyChannel[M any]() (interface{}, func() (interface{}, bool)) {
	site := driverSite("applyCh")
	channel := Make(site, make(chan M))
	return channel, func() (interface{}, bool) { return RecvOK(site, (<-chan M)(channel)) }
}

// driverSite returns a site without a line, at which the search injects nothing.
func driverSite(name string) *Site { return At(hashString("scenario "+name), "", name) }

func invoke(function reflect.Value, args ...interface{}) (result reflect.Value) {
	values := make([]reflect.Value, len(args))
	for i, arg := range args {
		values[i] = reflect.ValueOf(arg)
	}
	if results := function.Call(values); len(results) > 0 {
		result = results[0]
	}
	return result
}

// refuseOwnPanic is deferred by the driver's goroutines. A panic with none of the lab's code on its stack is no bug of the lab.
func refuseOwnPanic() {
	if panicSite() == &unknownSite {
		Refuse(fmt.Sprintf("the lab's interface differs from the course's (%v); use --scenarios never", recover()))
	}
}

// member is one incarnation of a peer.
type member struct {
	group   *group
	raft    labRaft
	disk    reflect.Value
	owned   []interface{} // What its constructor has returned.
	isDown  bool
	outside dialer
	machine

	isCrashing       bool // Its disk has not been copied yet.
	writesUntilCrash int
	hasWritten       bool
	crashesOnPersist bool
	stateBefore      string // What its disk held when its latest handler began.
}

// group is the peers of one Raft. Only a sharded service has several.
type group struct {
	gid          int
	name         string // As a cluster in the trace.
	makeMember   reflect.Value
	members      []*member
	isCut        [5][5]bool       // By sender and receiver.
	latency      [5]time.Duration // By peer, the limit for each of its messages.
	latest, term int              // The latest leader that the driver has seen, and its term.

	isJoined           bool // It is in the configuration, once all changes have been made.
	hasLeft, isRemoved bool // It may be shut down, and it has been.
}

type cluster struct {
	*labInterface
	network reflect.Value
	groups  []*group
	*group     // The one that the next step applies to.
	starter *G // The goroutine that is in Make, until the service of that peer has started.
	service func()
	agreement
	store
	sharding
}

func (c *cluster) net() labNetwork { return c.network.Interface().(labNetwork) }

func (m *member) endTo(other int) string {
	return m.group.serverName(m.id) + "." + strconv.Itoa(m.life) + ">" + strconv.Itoa(other)
}

// release and acquire show the race detector that another goroutine takes over a new peer, or the disk of a crashed one.
func (m *member) release() { raceRelease(unsafe.Pointer(m)) }
func (m *member) acquire() { raceAcquire(unsafe.Pointer(m)) }

// read calls a method of the persister that returns bytes.
func (m *member) read(method string) string {
	return string(invoke(m.disk.MethodByName(method)).Bytes())
}

// groupOf returns nil for a peer of the controller.
func (c *cluster) groupOf(peer *labPeer) *group {
	for _, g := range c.groups {
		if g.name == peer.server.group {
			return g
		}
	}
	return nil
}

// allMembers has the latest incarnation of each peer, apart from the controller's.
func (c *cluster) allMembers() (all []*member) {
	for _, g := range c.groups {
		for _, m := range g.members {
			if m != nil {
				all = push(all, m)
			}
		}
	}
	return all
}

func (c *cluster) startGroup(g *group) {
	for id := range g.members {
		c.start(g, id)
	}
}

// start starts a peer, from the disk of its last incarnation if it has had one.
func (c *cluster) start(g *group, id int) {
	m := &member{group: g, machine: machine{id: id}, outside: dialer{cluster: c}}
	if old := g.members[id]; old != nil {
		for old.isCrashing {
			time.Sleep(time.Microsecond)
		}
		old.acquire()
		old.kill()
		m.life, m.disk = old.life+1, old.disk
	}
	ends := c.makeEnds(g, m.endTo)
	var services []interface{}
	if c.isStore() {
		services = c.startStore(m, ends)
	} else {
		services = c.startRaft(m, ends)
	}
	if !c.canKill() {
		m.owned = nil
	}
	m.release()
	g.members[id] = m
	server := invoke(c.makeServer)
	for _, service := range services {
		invoke(server.MethodByName("AddService"), invoke(c.makeService, service).Interface())
	}
	invoke(c.network.MethodByName("AddServer"), g.serverName(id), server.Interface())
	c.rewire(g)
}

// startRaft returns the services that receive RPCs.
func (c *cluster) startRaft(m *member, ends interface{}) []interface{} {
	disk := m.diskOfType(c.makePeer.Type().In(2))
	m.restore(m.read("ReadSnapshot"))
	labTaskOf(Current()).serviceStart = m.applied
	channel, receive := c.makeChannel()
	c.starter, c.service = Current(), func() { c.serve(m, receive) }
	m.raft = invoke(c.makePeer, ends, m.id, disk, channel).Interface().(labRaft)
	m.owned = []interface{}{m.raft}
	c.startService()
	return m.owned
}

// startService follows Make, or precedes its first ApplyMsg. Some testers receive those while Make is still running.
func (c *cluster) startService() {
	if c.starter != nil {
		c.starter = nil
		go Go(driverSite("service")).Run(c.service)
	}
}

func (m *member) diskOfType(pointer reflect.Type) interface{} {
	if !m.disk.IsValid() {
		m.disk = reflect.New(pointer.Elem())
	}
	return m.disk.Interface()
}

func (g *group) serverName(id int) string { return "server-" + g.name + "-" + strconv.Itoa(id) }

func (g *group) serverNames() (names []string) {
	for id := range g.members {
		names = push(names, g.serverName(id))
	}
	return names
}

// prefix begins a text about one of its peers.
func (g *group) prefix() string {
	if g.gid == 0 {
		return ""
	}
	return "in group " + g.name + ", "
}

func (c *cluster) makeEnd(name, server string) reflect.Value {
	end := invoke(c.network.MethodByName("MakeEnd"), name)
	c.net().Connect(name, server)
	return end
}

// makeEnds returns a disabled ClientEnd to each peer.
func (c *cluster) makeEnds(g *group, nameOf func(peer int) string) interface{} {
	ends := reflect.Zero(c.makePeer.Type().In(0))
	for peer := range g.members {
		ends = reflect.Append(ends, c.makeEnd(nameOf(peer), g.serverName(peer)))
	}
	return ends.Interface()
}

// crash separates a peer from the network and from its disk. Its goroutines continue until kill.
func (c *cluster) crash(m *member) {
	m.isDown, m.isCrashing = true, true
	c.rewire(m.group)
	m.outside.close()
	c.net().DeleteServer(m.group.serverName(m.id))
	duplicate := m.disk.MethodByName("Copy")
	if !duplicate.IsValid() {
		duplicate = m.disk.MethodByName("Checkpoint")
	}
	m.disk, m.isCrashing = invoke(duplicate), false
	m.release()
}

// canKill is false since 2026, where the tester kills a process. A Kill method is then dead code.
func (lab *labInterface) canKill() bool {
	peer := lab.makePeer.Type().Out(0)
	if peer.Kind() == reflect.Slice {
		peer = peer.Elem()
	}
	_, ok := peer.MethodByName("Kill")
	return ok
}

func (m *member) kill() {
	owned := m.owned
	m.owned = nil
	for _, service := range owned {
		if service, ok := service.(interface{ Kill() }); ok {
			service.Kill()
		}
	}
}

// rewire applies isCut to the network.
func (c *cluster) rewire(g *group) {
	for _, m := range g.members {
		for other := 0; m != nil && other < len(g.members); other++ {
			c.net().Enable(m.endTo(other), !m.isDown && !g.isCut[m.id][other])
		}
	}
}

// leader returns the running peer that leads the highest term, or nil.
func (g *group) leader() (leader *member, highest int) {
	for _, m := range g.members {
		if m.isDown {
			continue
		}
		if term, isLeader := m.raft.GetState(); isLeader && term >= highest {
			leader, highest = m, term
		}
	}
	return leader, highest
}
