// Makes crypto/rand draw from the simulation's seed, so that a run can be replayed.

package rand

import "runtime"

// The file's name makes this run after the package's own initialization.
func init() {
	if !runtime.PeerscopeNeedsRealKeys() {
		Reader = seededReader{}
	}
}

type seededReader struct{}

func (seededReader) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = byte(runtime.PeerscopeRandom())
	}
	return len(b), nil
}
