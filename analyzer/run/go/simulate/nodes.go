// Edits that give each node of a scenario what the standard library keeps once for a process.

package simulate

var nodeEdits = []edit{
	atStart(proc, "goexit1", "simLeaveNode()"),
	atStart(proc, "execute", "if gp.sim.isUser { simShowVariables(gp.sim.node); simEnterDirectory(gp.sim.node) }"),
	atStart(proc, "exitsyscall", "simAfterSystemCall()"),
	atStart("os/proc.go", "Exit", "runtime.PeerscopeBeforeExit()"),
	atStart("time/sleep.go", "AfterFunc", "f = simInNode(f)"),

	atStart("syscall/env_unix.go", "Getenv", "if own := simVariable(key); own != nil { return own.value, own.isSet }"),
	atStart("syscall/env_unix.go", "Setenv", "if simSetVariable(key, value, true) { return nil }"),
	atStart("syscall/env_unix.go", "Unsetenv", `if simSetVariable(key, "", false) { return nil }`),
	replace("syscall/env_unix.go", "return s[i+1:], true", "simNoteVariable(key, s[i+1:]); $0"),
	replace("syscall/env_unix.go", "func Environ() []string {", "$0 simOnWholeEnvironment(); return simEnviron(sharedEnviron()) }; func sharedEnviron() []string {"),

	atStart("net/fd_unix.go", "(fd *netFD) connect", "if err := simAwaitLink(ctx, fd, ra); err != nil { return nil, err }"),

	atStart("runtime/cgocall.go", "cgocall", "simAroundC(true)"),
	replace("runtime/cgocall.go", "KeepAlive(mp)", "$0; simAroundC(false)"),
}

// pidEdits also refuse signals. Nodes exist only on Linux.
func pidEdits(goos, goarch string) []edit {
	if goos != "linux" {
		return []edit{atStart("syscall/syscall_darwin.go", "Kill", `simRefuse("the program sends a signal")`)}
	}
	generated := "syscall/zsyscall_linux_" + goarch + ".go"
	return []edit{
		atStart(generated, "Getpid", "if own := simOwnPid(); own != 0 { return own }"),
		atStart(generated, "Kill", "simCheckKill(pid, sig)"),
		// All other ways to make a system call end here.
		atStart("syscall/syscall_linux.go", "RawSyscall6",
			"if simProcesses != nil { simNoteLock(trap, a2); if err = simTranslatePids(trap, &a1, &a2, &a3); err != 0 { return ^uintptr(0), 0, err } }; "+
				"if simIsAway() { simResolveFromTest(trap, &a1, &a2, &a3) }"),
		atStart("syscall/syscall_linux.go", "Getwd", "if simIsAway() { return simPathOfTestDirectory() }"),
		// Go would try a pidfd with the node's id, and remember the failure for the whole process.
		atStart("os/pidfd_linux.go", "pidfdWorks", "if simIsInNode() { return false }").from(23),
	}
}
