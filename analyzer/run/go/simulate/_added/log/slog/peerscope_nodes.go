// Gives each node of a scenario its own default logger, and its own level for that.

package slog

import (
	"runtime"
	"unsafe"
)

func init() {
	runtime.PeerscopePerNode((**Logger)(unsafe.Pointer(&defaultLogger)), Default)
	runtime.PeerscopePerNode((*int64)(unsafe.Pointer(&logLoggerLevel)), func() int64 { return int64(logLoggerLevel.Level()) })
}
