// Gives each node of a scenario its own default logger.

package slog

import (
	"runtime"
	"unsafe"
)

func init() {
	runtime.PeerscopePerNode((**Logger)(unsafe.Pointer(&defaultLogger)), Default)
}
