// Adds a hook to (*testing.T).Run, with which the peerscope command lists the subtests of a test, or leaves one out.
// Their names are often computed, or come from a library such as testify's suite, so only a run can tell.

package main

import "regexp"

var subtestMatch = regexp.MustCompile(`testName, ok, _ := t\.\w+\.match\.fullName\(&t\.common, name\)`)

// The hook makes its own system calls. Package os would show them to the test cache, the poller and the simulator.
const subtestHook = `
var peerscopeSubtests, peerscopeSkipsSubtests = peerscopeSubtestSettings()

func peerscopeSubtestSettings() (path string, skips bool) {
	path, _ = peerscopeSyscall.Getenv("PEERSCOPE_SUBTESTS")
	_, skips = peerscopeSyscall.Getenv("PEERSCOPE_SKIP_SUBTESTS")
	peerscopeSyscall.Unsetenv("PEERSCOPE_SUBTESTS")
	peerscopeSyscall.Unsetenv("PEERSCOPE_SKIP_SUBTESTS")
	if path != "" && path[0] != '/' {
		directory, _ := peerscopeSyscall.Getwd()
		path = directory + "/" + path
	}
	return path, skips
}

//go:linkname peerscopeIsLeftOut peerscope.isLeftOut
var peerscopeIsLeftOut func(subtest string) bool

func peerscopeRunsSubtest(parentLevel int, name string) bool {
	if parentLevel == 1 && peerscopeIsLeftOut != nil && peerscopeIsLeftOut(name) {
		return false
	}
	if parentLevel != 1 || peerscopeSubtests == "" {
		return true
	}
	race.Disable()
	const flags = peerscopeSyscall.O_WRONLY | peerscopeSyscall.O_CREAT | peerscopeSyscall.O_APPEND | peerscopeSyscall.O_CLOEXEC
	fd, err := peerscopeSyscall.Open(peerscopeSubtests, flags, 0o600)
	if err == nil {
		_, err = peerscopeSyscall.Write(fd, []byte(name+"\n"))
		peerscopeSyscall.Close(fd)
	}
	race.Enable()
	if err != nil {
		fmt.Fprintf(os.Stderr, "peerscope: cannot write to PEERSCOPE_SUBTESTS=%s: %v\n", peerscopeSubtests, err)
		peerscopeSyscall.Exit(2)
	}
	return !peerscopeSkipsSubtests
}
`

// hookSubtests adds package testing's main file with the hook to files. The lines keep their numbers.
func hookSubtests(goroot string, files map[string][]byte) {
	path, source := testingSource(goroot, files)
	if subtestMatch.Match(source) {
		source = subtestMatch.ReplaceAll(source, []byte(`$0; ok = ok && peerscopeRunsSubtest(t.level, testName)`))
		files[path] = append(packageClause.ReplaceAll(source, []byte(`$0; import _ "unsafe"; import peerscopeSyscall "syscall"`)), subtestHook...)
	}
}
