// Notices whether a scenario has changed the package-level variables of a solution. The next scenario in the same process
// would then not be a first use, and could pass where it fails alone.

package rt

import (
	"math"
	"reflect"
)

// maxPointers bounds the walk, also through a cycle.
const maxPointers = 4

type global struct {
	pointer     interface{}
	packagePath string
}

var globals []global

// WatchGlobals gets pointers to the variables of a package, while that is initialized.
func WatchGlobals(packagePath string, pointers ...interface{}) {
	for _, pointer := range pointers {
		globals = push(globals, global{pointer, packagePath})
	}
}

func digestOfGlobals() (digest uint64) {
	for _, g := range globals {
		digest = mix(digest, g.digestOf(reflect.ValueOf(g.pointer).Elem(), maxPointers))
	}
	return digest
}

func (g global) digestOf(value reflect.Value, pointersLeft int) (digest uint64) {
	switch kind := value.Kind(); {
	case kind == reflect.Bool && value.Bool():
		return 1
	case value.CanInt():
		return uint64(value.Int())
	case value.CanUint():
		return value.Uint()
	case value.CanFloat():
		return math.Float64bits(value.Float())
	case kind == reflect.String:
		return hashString(value.String())
	case kind == reflect.Struct:
		for i := 0; i < value.NumField(); i++ {
			digest = mix(digest, g.digestOf(value.Field(i), pointersLeft))
		}
	case kind == reflect.Array, kind == reflect.Slice && pointersLeft > 0:
		for i := 0; i < value.Len(); i++ {
			digest = mix(digest+1, g.digestOf(value.Index(i), pointersLeft-1))
		}
	case kind == reflect.Interface && !value.IsNil():
		return 1 + g.digestOf(value.Elem(), pointersLeft)
	// Iterating over a map would be a choice of the simulation.
	case kind == reflect.Map, kind == reflect.Chan:
		return mix(uint64(value.Pointer()), uint64(value.Len()))
	case kind == reflect.Pointer && g.owns(value) && pointersLeft > 0:
		return mix(uint64(value.Pointer()), g.digestOf(value.Elem(), pointersLeft-1))
	case kind == reflect.Pointer, kind == reflect.UnsafePointer, kind == reflect.Func:
		return uint64(value.Pointer())
	}
	return digest
}

// owns is false for a pointer into a library, such as a logger or a time zone, whose caches change with any use.
// The types of sync and sync/atomic are the solution's own state.
func (g global) owns(pointer reflect.Value) bool {
	path := pointer.Type().Elem().PkgPath()
	return !pointer.IsNil() && (path == "" || path == g.packagePath || path == "sync" || path == "sync/atomic")
}
