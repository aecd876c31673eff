//go:build simulation

// Gives the simulator the names of the package and of each test. When a test does something that cannot be simulated,
// the simulator can then name it, and the peerscope command runs the other tests without it.

package rt

import "runtime"

func nameSimulatedPackage(directory string) { runtime.PeerscopeSetPackage(directory) }

func nameSimulatedTest(t TB) {
	isOpen := runtime.PeerscopeNameTest(t.Name())
	t.Cleanup(func() { *isOpen = false })
}
