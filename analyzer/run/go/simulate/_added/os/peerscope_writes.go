// Reports the paths that a simulated program changes to the runtime, which notes whether another process could use them.

package os

import (
	"runtime"
	"syscall"
)

const simWriteFlags = O_WRONLY | O_RDWR | O_CREATE | O_TRUNC

// simDefaultTemp takes the place of /tmp if only Peerscope has set TMPDIR. Some programs behave differently with that variable.
var simDefaultTemp string

// The default, /tmp, is shared. So is any directory to which the program sets the variable later.
func init() {
	if directory, _ := syscall.Getenv("TMPDIR"); directory != "" {
		simOwnPath(directory)
		if hidden, _ := syscall.Getenv("PEERSCOPE_HIDE_TMPDIR"); hidden == directory {
			simDefaultTemp = directory
			syscall.Unsetenv("TMPDIR")
		}
	}
}

func simOwnPath(path string) {
	if runtime.PeerscopeWatchesWrites() {
		runtime.PeerscopeOwnPath(simAbsolute(path))
	}
}

func simWrite(paths ...string) {
	for _, path := range paths {
		if path != "" && runtime.PeerscopeWatchesWrites() {
			runtime.PeerscopeWrite(simAbsolute(path))
		}
	}
}

func simWriteIn(root string, paths ...string) {
	for _, path := range paths {
		simWrite(root + "/" + path)
	}
}

// simAbsolute is filepath.Abs, which this package cannot import. It returns "" for the root.
func simAbsolute(path string) string {
	if path[0] != '/' {
		directory, _ := syscall.Getwd()
		path = directory + "/" + path
	}
	var clean []byte
	for start, end := 0, 0; start < len(path); start = end + 1 {
		for end = start; end < len(path) && path[end] != '/'; {
			end++
		}
		switch name := path[start:end]; name {
		case "", ".":
		case "..":
			for isInName := true; isInName && len(clean) > 0; clean = clean[:len(clean)-1] {
				isInName = clean[len(clean)-1] != '/'
			}
		default:
			clean = append(append(clean, '/'), name...)
		}
	}
	return string(clean)
}
