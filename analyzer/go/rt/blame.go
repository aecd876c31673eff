//go:build simulation

// Gives the simulator the names with which a refusal blames a test.

package rt

import "runtime"

func nameSimulatedPackage(directory string) { runtime.PeerscopeSetPackage(directory) }

func nameSimulatedTest(t TB) {
	isOpen := runtime.PeerscopeNameTest(t.Name())
	t.Cleanup(func() { *isOpen = false })
}
