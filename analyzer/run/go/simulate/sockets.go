// Edits that divert the socket calls of package syscall, and Go's network poller, to the in-memory sockets in _added.

package simulate

func socketEdits(goos string) []edit {
	if goos != "linux" {
		return append(pollerEdits, atStart("syscall/syscall_unix.go", "Socket", `simRefuse("the program opens a socket, which is simulated only on Linux")`))
	}
	divert := func(function, arguments string) edit {
		call := "(trap, a1, a2, a3, " + arguments + ") }"
		return atStart("syscall/syscall_linux.go", function,
			"if simIsFileCall(trap, a1, a2) { return simFileCall"+call+"; if simIsSocketCall(trap, a1) { return simSocketCall"+call)
	}
	return append(pollerEdits,
		divert("Syscall", "0, 0, 0"),
		divert("RawSyscall", "0, 0, 0"),
		divert("Syscall6", "a4, a5, a6"),
		// The resolver of the C library would use the kernel's sockets.
		atStart("net/dial.go", "(d *Dialer) DialContext", "defer simObservePort(false, address)()"),
		atStart("net/dial.go", "(lc *ListenConfig) Listen", "defer simObservePort(true, address)()"),
		atStart("net/tcpsock.go", "(l *TCPListener) Close", "if l.ok() { defer simObservePort(true, l.Addr().String())() }"),
		atStart("net/net.go", "(c *conn) Read", "defer c.simObserve(false)()"),
		atStart("net/net.go", "(c *conn) Write", "defer c.simObserve(false)()"),
		atStart("net/net.go", "(c *conn) Close", "defer c.simObserve(true)()"),
		atStart("net/conf.go", "goDebugNetDNS", `if true { return "go", 0 }`),
		replace("net/fd_unix.go", "func (fd *netFD) dup() (f *os.File, err error) {", `$0 runtime.PeerscopeRefuse("the program turns a socket into a file");`),
	)
}

var pollerEdits = []edit{
	replace("runtime/netpoll.go", "errno := netpollopen(fd, pd)", "errno := simPollOpen(fd, pd)"),
	replace("runtime/netpoll.go", "netpollclose(pd.fd)", "simPollClose(pd.fd)"),
	replace("runtime/netpoll.go", "func poll_runtime_pollWait(", "${0}pd *pollDesc, mode int) int { return simPollWait(pd, mode) }; func pollWaitUnobserved("),
	atStart("runtime/netpoll.go", "netpollAnyWaiters", "if simRealPolled == 0 { return false }"),
}
