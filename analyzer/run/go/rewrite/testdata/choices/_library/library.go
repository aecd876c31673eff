// Package library stands for a dependency, which is initialized before the recorder.
package library

import (
	"os"
	"time"
)

func init() {
	if os.Getenv("INIT_CLOCK") != "" {
		time.Now()
	}
	if path := os.Getenv("INIT_WRITE"); path != "" {
		os.WriteFile(path, nil, 0o600)
	}
}

func Spawn() { go func() {}() }
