//go:build !race

package rt

import "unsafe"

const raceEnabled = false

func raceDisable() {}
func raceEnable()  {}

func raceAcquire(unsafe.Pointer) {}
func raceRelease(unsafe.Pointer) {}
