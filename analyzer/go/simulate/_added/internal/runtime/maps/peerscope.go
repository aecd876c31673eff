//go:build go1.24

// Lets maps report that they draw the order of an iteration. This package cannot import runtime.

package maps

import _ "unsafe" // for go:linkname

//go:linkname simChooseMapOrder runtime.simChooseMapOrder
func simChooseMapOrder()
