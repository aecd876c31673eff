//go:build simulation

// The controller of a sharded service, and the groups that join and leave it during a scenario. The lab has two designs.
// Until 2024, groups poll a replicated controller. Since 2025, the controller is a client that moves the shards itself.

package rt

import (
	"fmt"
	"reflect"
	"strconv"
	"time"
)

// maxChanges limits the changes of the configuration that have not returned yet.
const maxChanges = 2

// shardKeys are in different shards in both designs.
var shardKeys = []string{"0", "3", "6", "9"}

// shardParts has the constructors of the service by their roles, because they are spread over several packages.
var shardParts table[interface{}]

type sharding struct {
	controller *group        // It gets no faults of its own, as in the course's tests. It is nil in other labs.
	admin      reflect.Value // The controller's client that makes all changes.
	slots      [3]*group     // Steps name a group by its slot.
	changes    []change
	changed    int // How many of the changes have returned.
	dialed     int // How many ends the dialers have made.
}

type change struct {
	*group
	isJoin bool
}

// OfferPart is called while a package that a sharded service may use is initialized.
func OfferPart(role string, constructor interface{}) { shardParts.put(hashString(role), constructor) }

func shardPart(role string) interface{} { return shardParts.get(hashString(role)) }

// OfferShards is called after all parts have been offered.
func OfferShards(makeClerk interface{}) {
	lab := offerLab(shardPart("peer"), shardPart("network"), shardPart("server"), shardPart("service"))
	lab.makeClerk, lab.isSharded = reflect.ValueOf(makeClerk), true
}

// controllerMovesShards is true for the design since 2025.
func (lab *labInterface) controllerMovesShards() bool {
	return lab.makeClerk.Type().In(0).Kind() == reflect.Ptr
}

// startShards starts the controller, and gives all shards to the first group.
func (s *scenario) startShards() {
	name, size := "ctrler", 3
	if s.controllerMovesShards() {
		name, size = "0", 1
	}
	s.controller = &group{name: name, makeMember: reflect.ValueOf(shardPart("controller")), members: make([]*member, size)}
	s.startGroup(s.controller)
	s.admin = s.makeControllerClient()
	s.request(s.groupToJoin(0), true)
	s.group = s.slots[0]
	go Go(driverSite("controller")).Run(s.administer)
	if !s.await(recoveryTime, s.isConfigured) {
		s.fail(causeHang, nil, "%s has not returned after %v", s.pendingChange(), recoveryTime)
		return
	}
	TesterPhase(fmt.Sprintf("group %d has all shards", s.gid))
}

func (c *cluster) makeControllerClient() reflect.Value {
	return c.makeClient(reflect.ValueOf(shardPart("admin")))
}

// makeClient calls the constructor of a clerk or of a client of the controller.
func (c *cluster) makeClient(constructor reflect.Value) reflect.Value {
	var args []interface{}
	for i := 0; i < constructor.Type().NumIn(); i++ {
		switch param := constructor.Type().In(i); {
		case param.Kind() != reflect.Ptr:
			args = push(args, (&dialer{cluster: c}).argument(param))
		case param.Elem().Name() == "Clnt":
			args = push(args, c.makeClnt(param))
		default:
			args = push(args, c.makeControllerClient().Interface())
		}
	}
	return invoke(constructor, args...)
}

// groupToJoin starts a group unless the slot has one that can join again. Since 2025, none can.
func (s *scenario) groupToJoin(slot uint64) *group {
	if s.controllerMovesShards() {
		s.slots[slot] = s.addGroup(1 + len(s.groups))
	} else if s.slots[slot] == nil {
		s.slots[slot] = s.addGroup(100 + int(slot))
	}
	return s.slots[slot]
}

// executeOnGroup reports whether the step is about a whole group, and had an effect.
func (s *scenario) executeOnGroup(step *planRule) bool {
	slot := step.who % uint64(len(s.slots))
	g, when := s.slots[slot], "begins to"
	if !s.isConfigured() {
		when = "is the next to"
	}
	isJoined := g != nil && g.isJoined
	switch action := step.action; {
	case action == "select-group" && g != nil && g != s.group:
		recordStep(step, "the next faults are in group %d", g.gid)
		s.group = g
	case len(s.changes)-s.changed >= maxChanges:
		return false
	case action == "join" && !isJoined:
		g = s.groupToJoin(slot)
		recordStep(step, "group %d %s join", g.gid, when)
		s.request(g, true)
	case action == "leave" && isJoined && s.joinedGroups() > 1:
		recordStep(step, "group %d %s leave", g.gid, when)
		s.request(g, false)
	default:
		return false
	}
	return true
}

func (s *scenario) joinedGroups() (count int) {
	for _, g := range s.groups {
		if g.isJoined {
			count++
		}
	}
	return count
}

func (s *sharding) request(g *group, isJoin bool) {
	g.isJoined, s.changes = isJoin, push(s.changes, change{g, isJoin})
}

func (s *sharding) isConfigured() bool { return s.changed == len(s.changes) }

// pendingChange names the call that the controller's client is in.
func (s *scenario) pendingChange() string {
	next, verb := s.changes[s.changed], "removes"
	if next.isJoin {
		verb = "adds"
	}
	return fmt.Sprintf("the call of the controller that %s group %d", verb, next.gid)
}

// administer makes one change at a time. It has a goroutine of its own, because faults may block a change.
func (s *scenario) administer() {
	defer refuseOwnPanic()
	for ; !s.hasEnded; time.Sleep(pollTime / 10) {
		if s.isConfigured() {
			continue
		}
		if next := s.changes[s.changed]; s.controllerMovesShards() {
			s.changeConfig(next)
		} else {
			next.applyTo(s.admin, "Join", "Leave")
		}
		s.changed++
	}
}

func (s *scenario) changeConfig(next change) {
	query := s.admin.MethodByName("Query")
	config, method := invoke(reflect.ValueOf(shardPart("config"))), "InitConfig"
	if s.changed > 0 {
		config, method = invoke(invoke(query).MethodByName("Copy")), "ChangeConfigTo"
	}
	next.applyTo(config, "JoinBalance", "LeaveBalance")
	wanted := config.Elem().FieldByName("Num").Int()
	invoke(s.admin.MethodByName(method), config.Interface())
	if found := invoke(query); found.IsNil() || found.Elem().FieldByName("Num").Int() != wanted {
		s.fail(causeWrongConfig, nil, "%s has returned, but Query does not return its configuration, number %d", method, wanted)
		s.hasEnded = true
		return
	}
	next.hasLeft = !next.isJoin
}

// applyTo calls one of two methods. The first takes a map from group ids to servers, and the second a list of ids.
func (c change) applyTo(receiver reflect.Value, join, leave string) {
	gid := reflect.ValueOf(c.gid)
	if c.isJoin {
		method := receiver.MethodByName(join)
		servers := reflect.MakeMap(method.Type().In(0))
		servers.SetMapIndex(gid.Convert(servers.Type().Key()), reflect.ValueOf(c.serverNames()))
		invoke(method, servers.Interface())
	} else {
		method := receiver.MethodByName(leave)
		gids := reflect.Zero(method.Type().In(0))
		invoke(method, reflect.Append(gids, gid.Convert(gids.Type().Elem())).Interface())
	}
}

// removeGroups shuts down the groups that have left, as the tester does since 2025.
func (s *scenario) removeGroups() {
	for _, g := range s.groups {
		if !g.hasLeft || g.isRemoved {
			continue
		}
		g.isRemoved = true
		TesterPhase(fmt.Sprintf("group %d has left, and shuts down", g.gid))
		TesterRemoveGroup(g.gid)
		for _, m := range g.members {
			if !m.isDown {
				s.crash(m)
			}
			m.kill()
		}
	}
}

// dialer makes the ends of a clerk, or those of a server that lead out of its group. No partition affects them.
type dialer struct {
	cluster  *cluster
	names    []string
	isClosed bool
}

// argument returns the function make_end, or the ends to the controller.
func (d *dialer) argument(param reflect.Type) interface{} {
	if param.Kind() == reflect.Func {
		return reflect.MakeFunc(param, d.makeEnd).Interface()
	}
	ends := reflect.Zero(param)
	for _, server := range d.cluster.controller.serverNames() {
		ends = reflect.Append(ends, d.dial(server))
	}
	return ends.Interface()
}

func (d *dialer) makeEnd(args []reflect.Value) []reflect.Value {
	return []reflect.Value{d.dial(args[0].String())}
}

func (d *dialer) dial(server string) reflect.Value {
	d.cluster.dialed++
	name := "end " + strconv.Itoa(d.cluster.dialed)
	end := d.cluster.makeEnd(name, server)
	d.names = push(d.names, name)
	d.cluster.net().Enable(name, !d.isClosed)
	return end
}

func (d *dialer) close() {
	d.isClosed = true
	for _, name := range d.names {
		d.cluster.net().Enable(name, false)
	}
}
