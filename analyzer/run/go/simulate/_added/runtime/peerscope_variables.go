// Gives each node of a scenario its own value of some variables of the standard library, such as http.DefaultServeMux.
// The scheduler swaps those values, so any code can read and assign them as usual.

package runtime

import "unsafe"

type simVariable struct {
	address, ofTest unsafe.Pointer
	typ             *_type
	create          func() unsafe.Pointer
}

var simVariables struct {
	all   [16]simVariable
	count int
	shown *PeerscopeNode // Whose values they have; nil for the test.
}

// PeerscopePerNode is called while a package is initialized. Each node starts with a result of create.
//
//go:norace
func PeerscopePerNode[T any](variable *T, create func() T) {
	simAddVariable(variable, func() unsafe.Pointer {
		value := create()
		return unsafe.Pointer(&value)
	})
}

func simAddVariable(variable any, create func() unsafe.Pointer) {
	pointer := efaceOf(&variable)
	typ := (*ptrtype)(unsafe.Pointer(pointer._type)).Elem
	simVariables.all[simVariables.count] = simVariable{pointer.data, newobject(typ), typ, create}
	simVariables.count++
}

// CreateVariables is called by the test, before the node's first goroutine.
func (n *PeerscopeNode) CreateVariables() {
	for i, v := range simVariables.all[:simVariables.count] {
		n.values[i] = v.create()
	}
}

func (n *PeerscopeNode) storage(index int) unsafe.Pointer {
	if n == nil {
		return simVariables.all[index].ofTest
	}
	return n.values[index]
}

func simShowVariables(n *PeerscopeNode) {
	if n == simVariables.shown {
		return
	}
	mp := acquirem()
	for i := range simVariables.all[:simVariables.count] {
		v := &simVariables.all[i]
		typedmemmove(v.typ, simVariables.shown.storage(i), v.address)
		typedmemmove(v.typ, v.address, n.storage(i))
	}
	simVariables.shown = n
	releasem(mp)
}
