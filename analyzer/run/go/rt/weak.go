//go:build go1.25

// Weak references to traced locks and channels. The runtime identifies these by address, so it must notice when one has
// been collected and its address may be reused.

package rt

import (
	"unsafe"
	"weak"
)

// reference detects that an object was collected, so that its address may now be another's.
type reference struct{ to weak.Pointer[byte] }

func refer(to unsafe.Pointer) reference { return reference{weak.Make((*byte)(to))} }

// pointer returns nil once the object was collected.
func (r reference) pointer() unsafe.Pointer { return unsafe.Pointer(r.to.Value()) }

// alive first compares the address with the weak pointer's handle, which Go clears before it reuses
// the memory. That avoids the span lookup of Value.
func (r reference) alive(address uint64) bool {
	handle := *(**uint64)(unsafe.Pointer(&r.to))
	return handle != nil && *handle == address || r.to.Value() != nil
}
