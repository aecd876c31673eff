// Gives each node of a scenario its working directory, and notices the one call on files that bypasses package syscall.

package runtime

import "unsafe"

// PeerscopeDisks is set while a scenario runs.
var PeerscopeDisks struct {
	// Enter makes a descriptor the working directory of the process. The scheduler calls it, so it must not block.
	Enter         func(descriptor int)
	TestDirectory int // A descriptor of the working directory outside the nodes.
	// EmptyDirectory replaces that as the working directory of the process, once a scenario has called C. It is never reset.
	EmptyDirectory int
	Entered        int  // The latest argument of Enter.
	TestHasSynced  bool // As PeerscopeNode.HasSynced, for the goroutines outside the nodes.
}

// simEnterDirectory is called whenever another node may get to run. C code therefore has the right directory too.
func simEnterDirectory(n *PeerscopeNode) {
	disks := &PeerscopeDisks
	if disks.Enter == nil {
		return
	}
	directory := disks.TestDirectory
	if disks.EmptyDirectory != 0 {
		directory = disks.EmptyDirectory
	}
	if n != nil && n.Directory != 0 {
		directory = n.Directory
	}
	if directory != disks.Entered {
		disks.Entered = directory
		disks.Enter(directory)
	}
}

// PeerscopeBypassDisks says whether the caller's calls on files are the simulator's own. It returns the previous setting.
func PeerscopeBypassDisks(bypasses bool) bool {
	s := &getg().sim
	previous := s.bypassesDisks
	s.bypassesDisks = bypasses
	return previous
}

// PeerscopeUsesDisks reports whether a scenario must see the caller's calls on files.
//
//go:nosplit
func PeerscopeUsesDisks() bool {
	s := &getg().sim
	return PeerscopeDisks.Enter != nil && s.isUser && !s.bypassesDisks
}

// PeerscopeIsFinalizer is for code outside the runtime, which runs on no other goroutine of the system.
//
//go:nosplit
func PeerscopeIsFinalizer() bool { return !getg().sim.isUser }

// simAfterSystemCall is called without a processor.
//
//go:nosplit
func simAfterSystemCall() {
	if PeerscopeUsesDisks() {
		systemstack(simNoteSync)
	}
}

// simNoteSync recognizes unix.Sync of golang.org/x/sys. That makes its system call in assembly, and an overlay cannot
// replace a file in the module cache.
func simNoteSync() {
	gp := getg().m.curg
	caller := findfunc(gp.syscallpc)
	if !caller.valid() {
		return
	}
	const suffix = "/unix.SyscallNoError"
	name := funcname(caller)
	if len(name) < len(suffix) || name[len(name)-len(suffix):] != suffix {
		return
	}
	// On amd64 and arm64, one word lies between a frame and the first argument.
	firstArgument := gp.syscallsp + uintptr(funcspdelta(caller, gp.syscallpc)) + 8
	syncCall := uintptr(162)
	if GOARCH == "arm64" {
		syncCall = 81
	}
	if *(*uintptr)(unsafe.Pointer(firstArgument)) != syncCall {
		return
	}
	if gp.sim.node != nil {
		gp.sim.node.HasSynced = true
	} else {
		PeerscopeDisks.TestHasSynced = true
	}
}
