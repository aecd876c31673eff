//go:build !simulation || !linux

// Nodes need simulated sockets, which only Linux has.

package rt

func runningNode() *daemon { return nil }
func (*G) recordHandler()  {}
