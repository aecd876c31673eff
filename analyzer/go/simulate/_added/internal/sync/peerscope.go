//go:build go1.24

// Lets sync.Map report an iteration, whose order depends on the random seed of its hash.

package sync

import "runtime"

func simChooseMapOrder() { runtime.PeerscopeChoose(runtime.PeerscopeMapOrder) }
