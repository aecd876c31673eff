//go:build !race

// Empty versions of the functions in race.go, for a build without -race.

package rt

import "unsafe"

const raceEnabled = false

func raceDisable() {}
func raceEnable()  {}

func raceAcquire(unsafe.Pointer) {}
func raceRelease(unsafe.Pointer) {}
