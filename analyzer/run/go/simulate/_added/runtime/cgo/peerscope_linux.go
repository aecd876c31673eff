package cgo

import (
	"runtime"
	_ "unsafe"
)

//go:cgo_import_static x_cgo_peerscope_syncs
//go:linkname x_cgo_peerscope_syncs x_cgo_peerscope_syncs
var x_cgo_peerscope_syncs uint32

func init() { runtime.PeerscopeSyncsOfC = &x_cgo_peerscope_syncs }
