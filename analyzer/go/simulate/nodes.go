// Edits that give each node of a scenario what the standard library keeps once for a process.

package simulate

var nodeEdits = []edit{
	atStart("time/sleep.go", "AfterFunc", "f = simInNode(f)"),

	atStart("syscall/env_unix.go", "Getenv", "if own := simVariable(key); own != nil { return own.value, own.isSet }"),
	atStart("syscall/env_unix.go", "Setenv", "if simSetVariable(key, value, true) { return nil }"),
	atStart("syscall/env_unix.go", "Unsetenv", `if simSetVariable(key, "", false) { return nil }`),
	replace("syscall/env_unix.go", "func Environ() []string {", "$0 return simEnviron(sharedEnviron()) }; func sharedEnviron() []string {"),

	atStart("net/fd_unix.go", "(fd *netFD) connect", "if err := simAwaitLink(ctx, fd, ra); err != nil { return nil, err }"),
	atStart("net/lookup.go", "(r *Resolver) getLookupGroup", "r = r.simOwn()"),

	atStart(httpClient, "(t *Transport) roundTrip", "t = t.simOwn()"),
	atStart(httpServer, "(mux *ServeMux) registerErr", "mux = mux.simOwn()"),
	atStart(httpServer, "(mux *ServeMux) findHandler", "mux = mux.simOwn()"),
	atStart("net/http/servemux121.go", "(mux *serveMux121) handle", "mux = mux.simOwn()"),
	atStart("net/http/servemux121.go", "(mux *serveMux121) findHandler", "mux = mux.simOwn()"),
	atStart(rpcServer, "(server *Server) register", "server = server.simOwn()"),
	atStart(rpcServer, "(server *Server) readRequestHeader", "server = server.simOwn()"),

	{file: "log/log.go", anchor: `\nfunc \(l \*Logger\) (output|SetOutput|Writer|SetFlags|Flags|SetPrefix|Prefix)\(.*\{`, replacement: "$0 l = l.simOwn();"},
}
