//go:build linux

// Surrounds a working directory with empty ones. The paths of C code cannot be checked before it uses them, so one that
// climbs out with `..` must end where it does no harm.

package rt

import (
	"os"
	"path/filepath"
	"strings"
)

// Each layer takes two of the 108 bytes that the path of a Unix socket can have.
const (
	layerName   = "_"
	shellLayers = 6
)

// shell is the path of the outermost of those directories.
type shell string

// core returns the directory within all layers.
func (s shell) core() string {
	return privateCopy(string(s)) + strings.Repeat("/"+layerName, shellLayers)
}

// isBreached reports whether a layer has anything but the next one, or the trash of the disk in the core.
func (s shell) isBreached() bool {
	layer := s.core()
	for i := 0; i < shellLayers; i++ {
		layer = filepath.Dir(layer)
		entries, _ := os.ReadDir(layer)
		for _, entry := range entries {
			if strings.TrimSuffix(entry.Name(), trashSuffix) != layerName {
				return true
			}
		}
	}
	return false
}
