// Gives each node of a scenario its own standard logger.

package log

import "runtime"

func init() {
	runtime.PeerscopePerNode(&std, func() *Logger { return New(std.Writer(), std.Prefix(), std.Flags()) })
}
