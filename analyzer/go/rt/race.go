//go:build race

package rt

import (
	"runtime"
	"unsafe"
)

const raceEnabled = true

func raceDisable() { runtime.RaceDisable() }
func raceEnable()  { runtime.RaceEnable() }

func raceAcquire(address unsafe.Pointer) { runtime.RaceAcquire(address) }
func raceRelease(address unsafe.Pointer) { runtime.RaceReleaseMerge(address) }
