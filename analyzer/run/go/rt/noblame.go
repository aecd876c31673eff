//go:build !simulation

// Empty versions of the functions in blame.go, for a build that runs in real time.

package rt

func nameSimulatedPackage(string) {}
func nameSimulatedTest(TB)        {}
