//go:build !go1.25

package rt

import "unsafe"

// reference keeps an object allocated, so that its address is never reused.
type reference struct{ to unsafe.Pointer }

func refer(to unsafe.Pointer) reference     { return reference{to} }
func (r reference) alive(uint64) bool       { return true }
func (r reference) pointer() unsafe.Pointer { return r.to }
