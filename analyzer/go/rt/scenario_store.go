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
	backlog, done int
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
	args, numbers := []interface{}{ends}, []int{m.id, -1}
	if c.hasSnapshots {
		numbers[1] = courseStateLimit
	}
	for i := 1; i < c.makePeer.Type().NumIn(); i++ {
		switch param := c.makePeer.Type().In(i); {
		case param.Kind() == reflect.Ptr:
			args = push(args, m.diskOfType(param))
		case param.Name() == "int" && len(numbers) > 0:
			args, numbers = push(args, interface{}(numbers[0])), numbers[1:]
		default:
			args = push(args, reflect.Zero(param).Interface())
		}
	}
	server := invoke(c.makePeer, args...)
	if server.Kind() != reflect.Slice {
		// Until 2024, the tester takes the Raft from this field, and the server kills it.
		m.owned, m.raft = []interface{}{server.Interface()}, privateField(server, "rf").Interface().(labRaft)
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

func privateField(pointer reflect.Value, name string) reflect.Value {
	field := pointer.Elem().FieldByName(name)
	return reflect.NewAt(field.Type(), unsafe.Pointer(field.UnsafeAddr())).Elem()
}

// addClerk starts a clerk that reaches all servers, on both sides of a partition.
func (c *cluster) addClerk(seed uint64) *clerk {
	ck := &clerk{id: len(c.clerks), draws: mix(seed, uint64(len(c.clerks)))}
	if first := c.makeClerk.Type().In(0); first.Kind() == reflect.Slice {
		ends := c.makeEnds(ck.endTo)
		for peer := range c.members {
			c.net().Enable(ck.endTo(peer), true)
		}
		ck.own = invoke(c.makeClerk, ends)
	} else {
		// Since 2025, a clerk calls through the tester's Clnt, which has no public constructor.
		client, names := reflect.New(first.Elem()), []string{}
		privateField(client, "net").Set(c.network)
		ends := privateField(client, "ends")
		ends.Set(reflect.MakeMap(ends.Type()))
		for peer := range c.members {
			names = push(names, serverName(peer))
		}
		ck.own = invoke(c.makeClerk, client.Interface(), names)
	}
	c.clerks = push(c.clerks, ck)
	go Go(driverSite(fmt.Sprint("clerk ", ck.id))).Run(ck.work)
	return ck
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

// operate reads one of two keys, and usually writes a value to it that no other operation has.
func (ck *clerk) operate() {
	ck.draws = mix(ck.draws, 1)
	key, value := []string{"x", "x", "y"}[ck.draws%3], fmt.Sprintf("%c%d;", 'a'+ck.id, ck.done)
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

func (s *scenario) employClerks(step *planRule) bool {
	for len(s.clerks) < clerkCount {
		s.addClerk(s.draws)
	}
	hasEffect := false
	for _, ck := range s.clerks {
		for i := uint64(0); i < step.amount && ck.backlog < maxBacklog; i++ {
			ck.backlog, hasEffect = ck.backlog+1, true
		}
	}
	if hasEffect {
		recordStep(step, "three clerks read and write at the same time")
	}
	return hasEffect
}

// awaitClerks expects every operation to return. Another clerk keeps working meanwhile, because a server may learn of a
// lost entry only when a different one is applied at its index.
func (s *scenario) awaitClerks() {
	earlier, last := s.clerks, s.addClerk(s.draws)
	for _, ck := range earlier {
		if ck.backlog > 1 {
			ck.backlog = 1
		}
	}
	var busy *clerk
	for waited := time.Duration(0); waited < recoveryTime; waited += 4 * pollTime {
		last.backlog = 1
		s.sleep(4 * pollTime)
		if busy = nil; last.done < 3 {
			busy = last
		}
		for _, ck := range earlier {
			if ck.backlog > 0 {
				busy = ck
			}
		}
		if busy == nil {
			return
		}
	}
	s.fail(nil, "an operation of clerk %d has not returned %v after the last fault", busy.id, recoveryTime)
}
