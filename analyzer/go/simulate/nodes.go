// Edits that give each node of a scenario what the standard library keeps once for a process.

package simulate

var nodeEdits = []edit{
	atStart(proc, "goexit1", "simLeaveNode()"),
	atStart(proc, "execute", "if gp.sim.isUser { simShowVariables(gp.sim.node) }"),
	atStart("time/sleep.go", "AfterFunc", "f = simInNode(f)"),

	atStart("syscall/env_unix.go", "Getenv", "if own := simVariable(key); own != nil { return own.value, own.isSet }"),
	atStart("syscall/env_unix.go", "Setenv", "if simSetVariable(key, value, true) { return nil }"),
	atStart("syscall/env_unix.go", "Unsetenv", `if simSetVariable(key, "", false) { return nil }`),
	replace("syscall/env_unix.go", "func Environ() []string {", "$0 return simEnviron(sharedEnviron()) }; func sharedEnviron() []string {"),

	atStart("net/fd_unix.go", "(fd *netFD) connect", "if err := simAwaitLink(ctx, fd, ra); err != nil { return nil, err }"),
}
