//go:build !simulation

package rt

func nameSimulatedPackage(string) {}
func nameSimulatedTest(TB)        {}
