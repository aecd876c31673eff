//go:build simulation

// The servers and clerks of a scenario for a key/value service. The detectors check that their history is linearizable.

package rt

import (
	"fmt"
	"reflect"
	"time"
	"unsafe"
)

const (
	clerkCount = 3
	// maxBacklog limits the operations that a blocked clerk catches up with.
	maxBacklog = 6
	// courseStateLimit is the maxraftstate of the course's tests.
	courseStateLimit = 1000
)

type store struct {
	clerks       []*clerk
	hasSnapshots bool
}

type clerk struct {
	id            int
	own           reflect.Value
	keys          []string
	backlog, done int
	goal          int // How many operations it must have done before the scenario can end.
	isDismissed   bool
	draws         uint64
}

// OfferStore is called while a package with a key/value service is initialized, and so after the offer of its Raft.
func OfferStore(startServer, makeClerk, makeNetwork, makeServer, makeService interface{}) {
	offerLab(startServer, makeNetwork, makeServer, makeService).makeClerk = reflect.ValueOf(makeClerk)
}

func (lab *labInterface) isStore() bool { return lab.makeClerk.IsValid() }

// startStore returns the services that receive RPCs.
func (c *cluster) startStore(m *member, ends interface{}) []interface{} {
	args, numbers := []interface{}{}, []int{m.id, -1, m.group.gid}
	if c.hasSnapshots && m.group != c.controller {
		numbers[1] = courseStateLimit
	}
	constructor := m.group.makeMember
	for i := 0; i < constructor.Type().NumIn(); i++ {
		switch param := constructor.Type().In(i); {
		case param == reflect.TypeOf(ends):
			args, ends = push(args, ends), nil
		case c.isSharded && (param.Kind() == reflect.Slice || param.Kind() == reflect.Func):
			args = push(args, m.outside.argument(param))
		case param.Name() == "Tgid":
			args = push(args, reflect.ValueOf(m.group.gid).Convert(param).Interface())
		case param.Kind() == reflect.Ptr && param.Elem().Name() != "TesterClnt":
			args = push(args, m.diskOfType(param))
		case param.Name() == "int" && len(numbers) > 0:
			args, numbers = push(args, interface{}(numbers[0])), numbers[1:]
		default:
			args = push(args, reflect.Zero(param).Interface())
		}
	}
	server := invoke(constructor, args...)
	if server.Kind() != reflect.Slice {
		// Until 2024, the tester takes the Raft from the server, and the server kills it.
		m.owned, m.raft = []interface{}{server.Interface()}, raftOf(server).Interface().(labRaft)
		return []interface{}{m.owned[0], m.raft}
	}
	for i := 0; i < server.Len(); i++ {
		m.owned = push(m.owned, server.Index(i).Interface())
		if raft, ok := m.owned[i].(labRaft); ok {
			m.raft = raft
		}
	}
	return m.owned
}

// raftOf finds the field by its type, because some solutions rename it.
func raftOf(server reflect.Value) reflect.Value {
	fields := server.Type().Elem()
	for i := 0; i < fields.NumField(); i++ {
		if field := fields.Field(i); field.Type.Implements(reflect.TypeOf((*labRaft)(nil)).Elem()) {
			return privateField(server, field.Name)
		}
	}
	return invoke(server.MethodByName("Raft"))
}

func privateField(pointer reflect.Value, name string) reflect.Value {
	field := pointer.Elem().FieldByName(name)
	return reflect.NewAt(field.Type(), unsafe.Pointer(field.UnsafeAddr())).Elem()
}

// addClerk starts a clerk that reaches all servers, on both sides of a partition.
func (c *cluster) addClerk(seed uint64, keys []string) *clerk {
	ck := &clerk{id: len(c.clerks), keys: keys, draws: mix(seed, uint64(len(c.clerks)))}
	if first := c.makeClerk.Type().In(0); c.isSharded {
		ck.own = c.makeClient(c.makeClerk)
	} else if first.Kind() == reflect.Slice {
		ends := c.makeEnds(c.group, ck.endTo)
		for peer := range c.members {
			c.net().Enable(ck.endTo(peer), true)
		}
		ck.own = invoke(c.makeClerk, ends)
	} else {
		ck.own = invoke(c.makeClerk, c.makeClnt(first), c.serverNames())
	}
	c.clerks = push(c.clerks, ck)
	go Go(driverSite(fmt.Sprint("clerk ", ck.id))).Run(ck.work)
	return ck
}

// makeClnt returns the tester's Clnt, through which a clerk calls since 2025. It has no public constructor.
func (c *cluster) makeClnt(pointer reflect.Type) interface{} {
	client := reflect.New(pointer.Elem())
	privateField(client, "net").Set(c.network)
	ends := privateField(client, "ends")
	ends.Set(reflect.MakeMap(ends.Type()))
	return client.Interface()
}

func (lab *labInterface) keys() []string {
	if lab.isSharded {
		return shardKeys
	}
	return []string{"x", "x", "y"}
}

func (ck *clerk) endTo(peer int) string { return fmt.Sprint("clerk ", ck.id, ">", peer) }

func (ck *clerk) work() {
	defer refuseOwnPanic()
	for ; !ck.isDismissed; time.Sleep(pollTime / 10) {
		if ck.backlog > 0 {
			ck.operate()
			ck.backlog--
			ck.done++
		}
	}
}

// operate reads one of its keys, and usually writes a value to it that no other operation has.
func (ck *clerk) operate() {
	ck.draws = mix(ck.draws, 1)
	key, value := ck.keys[ck.draws%uint64(len(ck.keys))], fmt.Sprintf("%c%d;", 'a'+ck.id, ck.done)
	read := ck.own.MethodByName("Get").Call([]reflect.Value{reflect.ValueOf(key)})
	switch choice := ck.draws >> 8 % 4; {
	case choice == 0:
	case len(read) > 1:
		invoke(ck.own.MethodByName("Put"), key, value, read[1].Interface())
	case choice == 1:
		invoke(ck.own.MethodByName("Put"), key, value)
	default:
		invoke(ck.own.MethodByName("Append"), key, value)
	}
}

// employClerks gives each clerk more operations, and reports whether any has taken one.
func (s *scenario) employClerks(operations uint64) (hasEffect bool) {
	for len(s.clerks) < clerkCount {
		s.addClerk(s.draws, s.keys())
	}
	for _, ck := range s.clerks {
		for i := uint64(0); i < operations && ck.backlog < maxBacklog; i++ {
			ck.backlog, hasEffect = ck.backlog+1, true
		}
	}
	return hasEffect
}

func (s *scenario) keepEmploying() {
	for s.commandPeriod > 0 && !s.hasFailed {
		s.employClerks(1)
		time.Sleep(s.commandPeriod)
	}
}

// awaitClerks expects every operation and every change of the configuration to return. New clerks keep working meanwhile,
// because a server may learn of a lost entry only when a different one is applied at its index.
func (s *scenario) awaitClerks() {
	earlier := s.clerks
	if s.isSharded {
		for i := range shardKeys {
			s.addClerk(s.draws, shardKeys[i:i+1])
		}
	} else {
		s.addClerk(s.draws, s.keys())
	}
	later := s.clerks[len(earlier):]
	for _, ck := range earlier {
		if ck.backlog > 1 {
			ck.backlog = 1
		}
	}
	var busy *clerk
	waited, requests := time.Duration(0), s.requests
	for waited < s.patience(s.requests-requests) && !s.hasFailed {
		for _, ck := range later {
			if ck.backlog = 1; waited == 0 {
				ck.goal = ck.done + 3
			}
		}
		changed := s.changed
		s.sleep(4 * pollTime)
		s.removeGroups()
		if waited += 4 * pollTime; s.changed > changed {
			waited, requests = 0, s.requests // Each configuration gets the whole time, and operations of its own.
		} else if busy = busyClerk(earlier, later); busy == nil && s.isConfigured() {
			return
		}
	}
	if !s.isConfigured() {
		s.fail(causeNoProgress, nil, "%s has not returned %v after the last fault", s.pendingChange(), waited)
	} else if busy != nil {
		s.fail(causeNoProgress, nil, "an operation of clerk %d has not returned %v after the last fault", busy.id, waited)
	}
}

// patience is shorter for a sharded service that is busy in vain. Each retry may lengthen the log of its controller.
func (s *scenario) patience(requests int) time.Duration {
	if s.isSharded && requests > futileRequests {
		return recoveryTime / 2
	}
	return recoveryTime
}

func busyClerk(earlier, later []*clerk) (busy *clerk) {
	for _, ck := range later {
		if ck.done < ck.goal {
			busy = ck
		}
	}
	for _, ck := range earlier {
		if ck.backlog > 0 {
			busy = ck
		}
	}
	return busy
}
