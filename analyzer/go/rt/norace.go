//go:build !race

package rt

import "unsafe"

func raceDisable() {}
func raceEnable()  {}

func raceAcquire(unsafe.Pointer) {}
func raceRelease(unsafe.Pointer) {}
