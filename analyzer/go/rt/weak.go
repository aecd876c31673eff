//go:build go1.25

package rt

import (
	"unsafe"
	"weak"
)

// reference detects that an object was collected, so that its address may now be another's.
type reference struct{ to weak.Pointer[byte] }

func refer(to unsafe.Pointer) reference { return reference{weak.Make((*byte)(to))} }
func (r reference) alive() bool         { return r.to.Value() != nil }
