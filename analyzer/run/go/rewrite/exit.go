// Adds a hook to package testing, so that the trace gets the end of a test binary that a dependency ends, as
// goleak.VerifyTestMain does. Without it, the trace would look truncated.

package main

import (
	"os"
	"path/filepath"
)

// Go runs exit hooks in reverse order, and does not pass them the status.
const exitHook = `
//go:linkname peerscopeOnExit peerscope.onExit
var peerscopeOnExit func(isSuccess bool)

func init() {
	isSuccess := false
	peerscopeAddExitHook(func() {
		if peerscopeOnExit != nil {
			peerscopeOnExit(isSuccess)
		}
	}, true)
	peerscopeAddExitHook(func() { isSuccess = true }, false)
}
`

const (
	exitHookBeforeGo123 = `
//go:linkname peerscopeAddExitHook runtime.addExitHook
func peerscopeAddExitHook(f func(), runOnFailure bool)
`
	exitHookSinceGo123 = `
func peerscopeAddExitHook(f func(), runOnFailure bool) {
	peerscopeExit.Add(peerscopeExit.Hook{F: f, RunOnFailure: runOnFailure})
}
`
)

// hookExit adds package testing's main file with the hook to files. The lines keep their numbers.
func hookExit(goroot string, minor int, files map[string][]byte) {
	path, source := testingSource(goroot, files)
	imports, add := `$0; import _ "unsafe"`, exitHookBeforeGo123
	if minor >= 23 {
		if _, err := os.Stat(filepath.Join(goroot, "src/internal/runtime/exithook")); err != nil {
			return
		}
		imports, add = imports+`; import peerscopeExit "internal/runtime/exithook"`, exitHookSinceGo123
	}
	if packageClause.Match(source) {
		files[path] = append(packageClause.ReplaceAll(source, []byte(imports)), exitHook+add...)
	}
}
