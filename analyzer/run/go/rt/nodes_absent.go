//go:build !simulation || !linux

// Nodes need simulated sockets, which only Linux has. Elsewhere a test of nodes still compiles, so that it can be refused.

package rt

// Scenario ends the run. The peerscope command then reports the test as one that it could not check.
func Scenario(TB, System) { Refuse("the test starts nodes, which are simulated only on Linux") }

type host struct{ isRemoved bool }

func (*host) endMain()                         {}
func (*host) checkApplied(uint64, string)      {}
func (*host) failCheck(string, ...interface{}) {}

func runningNode() *daemon             { return nil }
func (*G) recordHandler()              {}
func isInStart() bool                  { return false }
func stopAfterDiskError(*Site, string) {}
