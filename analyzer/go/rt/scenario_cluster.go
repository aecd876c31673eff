//go:build simulation

// The peers and the network of a scenario. It uses only the lab's public interface, through reflection, because the
// types differ between the editions. A simulation runs one goroutine at a time, so nothing here needs a lock.

package rt

import (
	"reflect"
	"runtime"
	"strconv"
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
	makeRaft, makeNetwork, makeServer, makeService reflect.Value
	// makeChannel returns an apply channel, and a function that receives from it.
	makeChannel func() (interface{}, func() (interface{}, bool))
}

// OfferRaft is called while a package with a Raft is initialized.
func OfferRaft[E, P, M, R any](makeRaft func([]*E, int, *P, chan M) R, makeNetwork, makeServer, makeService interface{}) {
	lab := &labInterface{reflect.ValueOf(makeRaft), reflect.ValueOf(makeNetwork), reflect.ValueOf(makeServer), reflect.ValueOf(makeService), makeApplyChannel[M]}
	runtime.PeerscopeScenario = lab.runScenario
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

// member is one incarnation of a peer.
type member struct {
	id, life         int
	raft             labRaft
	disk             reflect.Value
	isDown, isKilled bool
	machine

	crashesOnPersist bool
	stateBefore      string // What its disk held when its latest handler began.
}

type cluster struct {
	*labInterface
	network reflect.Value
	members []*member
	isCut   [5][5]bool // By sender and receiver.
	agreement
}

func (c *cluster) net() labNetwork { return c.network.Interface().(labNetwork) }

func (m *member) endTo(other int) string {
	return strconv.Itoa(m.id) + "." + strconv.Itoa(m.life) + ">" + strconv.Itoa(other)
}

// read calls a method of the persister that returns bytes.
func (m *member) read(method string) string {
	return string(invoke(m.disk.MethodByName(method)).Bytes())
}

// start starts a peer, from the disk of its last incarnation if it has had one.
func (c *cluster) start(id int) {
	types := c.makeRaft.Type()
	m := &member{id: id, disk: reflect.New(types.In(2).Elem())}
	if old := c.members[id]; old != nil {
		old.kill()
		m.life, m.disk = old.life+1, old.disk
	}
	m.applied, _ = snapshotIndex(m.read("ReadSnapshot"))
	ends := reflect.Zero(types.In(0))
	for other := range c.members {
		ends = reflect.Append(ends, invoke(c.network.MethodByName("MakeEnd"), m.endTo(other)))
		c.net().Connect(m.endTo(other), other)
	}
	channel, receive := c.makeChannel()
	m.raft = invoke(c.makeRaft, ends.Interface(), id, m.disk.Interface(), channel).Interface().(labRaft)
	c.members[id] = m
	go Go(driverSite("service")).Run(func() { c.serve(m, receive) })

	server := invoke(c.makeServer)
	invoke(server.MethodByName("AddService"), invoke(c.makeService, m.raft).Interface())
	invoke(c.network.MethodByName("AddServer"), id, server.Interface())
	c.rewire()
}

// crash separates a peer from the network and from its disk. Its goroutines continue until kill.
func (c *cluster) crash(m *member) {
	m.isDown = true
	c.rewire()
	c.net().DeleteServer(m.id)
	duplicate := m.disk.MethodByName("Copy")
	if !duplicate.IsValid() {
		duplicate = m.disk.MethodByName("Checkpoint")
	}
	m.disk = invoke(duplicate)
}

func (m *member) kill() {
	if raft, ok := m.raft.(interface{ Kill() }); ok && !m.isKilled {
		m.isKilled = true
		raft.Kill()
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
