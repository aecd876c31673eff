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
	// makeChannel returns an apply channel, and a function that receives from it.
	makeChannel func() (interface{}, func() (interface{}, bool))
}

// OfferRaft is called while a package with a Raft is initialized.
func OfferRaft[E, P, M, R any](makeRaft func([]*E, int, *P, chan M) R, asks bool, makeNetwork, makeServer, makeService interface{}) {
	testerAsks = asks
	offerLab(makeRaft, makeNetwork, makeServer, makeService).makeChannel = makeApplyChannel[M]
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
	id, life int
	raft     labRaft
	disk     reflect.Value
	owned    []interface{} // What its constructor has returned.
	isDown   bool
	machine

	isCrashing       bool // Its disk has not been copied yet.
	writesUntilCrash int
	hasWritten       bool
	crashesOnPersist bool
	stateBefore      string // What its disk held when its latest handler began.
}

type cluster struct {
	*labInterface
	network reflect.Value
	members []*member
	isCut   [5][5]bool // By sender and receiver.
	starter *G         // The goroutine that is in Make, until the service of that peer has started.
	service func()
	agreement
	store
}

func (c *cluster) net() labNetwork { return c.network.Interface().(labNetwork) }

func (m *member) endTo(other int) string {
	return strconv.Itoa(m.id) + "." + strconv.Itoa(m.life) + ">" + strconv.Itoa(other)
}

// release and acquire show the race detector that another goroutine takes over a new peer, or the disk of a crashed one.
func (m *member) release() { raceRelease(unsafe.Pointer(m)) }
func (m *member) acquire() { raceAcquire(unsafe.Pointer(m)) }

// read calls a method of the persister that returns bytes.
func (m *member) read(method string) string {
	return string(invoke(m.disk.MethodByName(method)).Bytes())
}

// start starts a peer, from the disk of its last incarnation if it has had one.
func (c *cluster) start(id int) {
	m := &member{id: id}
	if old := c.members[id]; old != nil {
		for old.isCrashing {
			time.Sleep(time.Microsecond)
		}
		old.acquire()
		old.kill()
		m.life, m.disk = old.life+1, old.disk
	}
	ends := c.makeEnds(m.endTo)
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
	c.members[id] = m
	server := invoke(c.makeServer)
	for _, service := range services {
		invoke(server.MethodByName("AddService"), invoke(c.makeService, service).Interface())
	}
	invoke(c.network.MethodByName("AddServer"), serverName(id), server.Interface())
	c.rewire()
}

// startRaft returns the services that receive RPCs.
func (c *cluster) startRaft(m *member, ends interface{}) []interface{} {
	disk := m.diskOfType(c.makePeer.Type().In(2))
	saved := m.read("ReadSnapshot")
	m.applied, _ = snapshotIndex(saved)
	labTaskOf(Current()).serviceStart = m.applied
	m.hasUnknownStart = m.applied == 0 && saved != ""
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

func serverName(id int) string { return "server-0-" + strconv.Itoa(id) }

// makeEnds returns a disabled ClientEnd to each peer.
func (c *cluster) makeEnds(nameOf func(peer int) string) interface{} {
	ends := reflect.Zero(c.makePeer.Type().In(0))
	for peer := range c.members {
		ends = reflect.Append(ends, invoke(c.network.MethodByName("MakeEnd"), nameOf(peer)))
		c.net().Connect(nameOf(peer), serverName(peer))
	}
	return ends.Interface()
}

// crash separates a peer from the network and from its disk. Its goroutines continue until kill.
func (c *cluster) crash(m *member) {
	m.isDown, m.isCrashing = true, true
	c.rewire()
	c.net().DeleteServer(serverName(m.id))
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
func (c *cluster) rewire() {
	for _, m := range c.members {
		for other := 0; m != nil && other < len(c.members); other++ {
			c.net().Enable(m.endTo(other), !m.isDown && !c.isCut[m.id][other])
		}
	}
}

// leader returns the running peer that leads the highest term, or nil.
func (c *cluster) leader() (leader *member, highest int) {
	for _, m := range c.members {
		if m.isDown {
			continue
		}
		if term, isLeader := m.raft.GetState(); isLeader && term >= highest {
			leader, highest = m, term
		}
	}
	return leader, highest
}
