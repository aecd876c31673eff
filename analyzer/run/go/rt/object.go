// Holds the runtime's data about each lock, channel and other synchronization object, such as its id in the trace. The
// data is in a table keyed by the object's address, so the user's types need no extra field.

package rt

import "unsafe"

type object[S any] struct {
	id    uint64
	owner reference
	state S
}

type objectTable[S any] struct {
	table[*object[S]]
	sweepAt int
	recent  [64]recentObject[S]
}

// recentObject saves the dependent loads of a table lookup, which all miss the CPU's cache after a sleep.
type recentObject[S any] struct {
	address uint64
	owner   reference
	object  *object[S]
}

// lookup returns the object at an address, or nil.
func (t *objectTable[S]) lookup(address unsafe.Pointer) *object[S] {
	key := addressKey(address)
	recent := &t.recent[spread(key)%uint64(len(t.recent))]
	if recent.object == nil || recent.address != key || !recent.owner.alive(key) {
		o := t.get(key)
		if o == nil || !o.owner.alive(key) {
			return nil
		}
		*recent = recentObject[S]{key, o.owner, o}
	}
	return recent.object
}

// find returns the object at an address, and whether this is its first use.
func (t *objectTable[S]) find(address unsafe.Pointer) (o *object[S], isNew bool) {
	if o = t.lookup(address); o != nil {
		return o, false
	}
	if t.size >= t.sweepAt {
		for _, node := range t.nodes() {
			if !node.value.owner.alive(node.key) {
				t.del(node.key)
			}
		}
		t.sweepAt = t.size + t.size/2 + 256
	}
	o = &object[S]{id: rec.nextID(), owner: refer(address)}
	t.put(addressKey(address), o)
	return o, true
}

// forget makes the next use of an address the first.
func (t *objectTable[S]) forget(address unsafe.Pointer) {
	key := addressKey(address)
	t.del(key)
	t.recent[spread(key)%uint64(len(t.recent))].object = nil
}

// declare is find, and records the event k at the first use.
func (t *objectTable[S]) declare(g *G, site *Site, k *kind, address unsafe.Pointer) *object[S] {
	o, isNew := t.find(address)
	if isNew {
		g.record(site, k, o.id)
	}
	return o
}

// dataWord returns the pointer or channel in an interface, or the address of any other value in it.
func dataWord(value interface{}) unsafe.Pointer {
	return (*[2]unsafe.Pointer)(unsafe.Pointer(&value))[1]
}
