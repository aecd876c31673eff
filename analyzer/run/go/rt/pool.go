// Gives a wait group a new identity when it leaves a sync.Pool. The pool orders its uses, but an event for that would
// depend on the garbage collector, which empties pools.

package rt

import (
	"reflect"
	"sync"
)

// TracedPool stands in for the receiver of one call on a sync.Pool.
type TracedPool struct{ pool *sync.Pool }

func (s *Site) Pool(p *sync.Pool) TracedPool { return TracedPool{p} }

func (p TracedPool) Get() interface{} {
	item := p.pool.Get()
	if value := reflect.ValueOf(item); value.Kind() == reflect.Pointer {
		renewGroups(value.Elem())
	}
	return item
}

var groupPointerType = reflect.TypeOf((*sync.WaitGroup)(nil))

// renewGroups forgets the unused wait groups in an addressable value.
func renewGroups(value reflect.Value) {
	switch {
	case !value.IsValid():
	case value.Type() == groupPointerType:
		renewGroups(value.Elem())
	case value.Type() == groupPointerType.Elem():
		rec.Lock()
		address := value.Addr().UnsafePointer()
		if o := groupTable.lookup(address); o != nil && o.state == 0 {
			groupTable.forget(address)
		}
		rec.Unlock()
	case value.Kind() == reflect.Struct:
		for i := 0; i < value.NumField(); i++ {
			renewGroups(value.Field(i))
		}
	}
}
