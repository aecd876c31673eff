//go:build !go1.25

// The counterpart of weak.go before Go 1.25. It keeps each traced lock and channel allocated until the process ends.

package rt

import "unsafe"

// reference keeps an object allocated, so that its address is never reused.
type reference struct{ to unsafe.Pointer }

func refer(to unsafe.Pointer) reference     { return reference{to} }
func (r reference) alive(uint64) bool       { return true }
func (r reference) pointer() unsafe.Pointer { return r.to }
