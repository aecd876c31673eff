// Reports each operation on a file or an environment variable to the recorder, which may let other goroutines go first.

package os

import "runtime"

func simUse(isWrite bool, paths ...string) {
	if runtime.PeerscopeHooks.File == nil || !runtime.PeerscopeMayYield() {
		return
	}
	var absolute []string
	for _, path := range paths {
		if path == "" {
			return
		}
		absolute = append(absolute, simAbsolute(path))
	}
	runtime.PeerscopeHooks.File(isWrite, absolute)
}

// simUse ignores the standard output, because printing must not change a run.
func (f *File) simUse(isWrite bool) {
	if !f.stdoutOrErr {
		simUse(isWrite, f.name)
	}
}

func (f *File) simObserve(isWrite bool) func() {
	return runtime.PeerscopeWatch(isWrite, func() string {
		if f == nil || f.file == nil || f.name == "" {
			return ""
		}
		return simAbsolute(f.name)
	})
}

func simObserveVariable(isWrite bool, name string) func() {
	return runtime.PeerscopeWatch(isWrite, func() string { return "$" + name })
}
