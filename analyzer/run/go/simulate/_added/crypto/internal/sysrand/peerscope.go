//go:build go1.24

// Reports the random numbers that the crypto packages draw without rand.Reader.

package sysrand

import "runtime"

func simChooseRandom() { runtime.PeerscopeChoose(runtime.PeerscopeRandomValue) }
