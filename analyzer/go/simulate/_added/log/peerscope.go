// Gives each node of a scenario its own standard logger. It may write to a file of that node, and crash meanwhile.

package log

import "runtime"

// simOwnDefault is a variable, because the initializer of the standard logger calls its methods.
var simOwnDefault func(*Logger) *Logger

func init() {
	simOwnDefault = func(l *Logger) *Logger {
		if l != std {
			return l
		}
		return runtime.PeerscopeOwn(l, func() *Logger { return New(l.Writer(), l.Prefix(), l.Flags()) })
	}
}

func (l *Logger) simOwn() *Logger {
	if runtime.PeerscopeOwnNode() == nil {
		return l
	}
	return simOwnDefault(l)
}
