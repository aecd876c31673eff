//go:build go1.24

// Lets sync.Map report an iteration, and lets the plan decide the hash seed, on which its order depends.

package sync

import "runtime"

func simChooseSeed(drawn uint64) uint64 { return runtime.PeerscopeChooseSyncMapSeed(drawn) }

func simChooseMapOrder() { runtime.PeerscopeChoose(runtime.PeerscopeMapOrder) }
