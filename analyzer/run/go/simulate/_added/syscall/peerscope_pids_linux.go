// Gives each start of a node a process id of its own, and answers the system calls that name such an id.

package syscall

import (
	"runtime"
	"unsafe"
)

// simFirstPid is above the largest id that Linux gives a process. A call that C code makes with one thus only fails.
const simFirstPid = 5_000_000

// simProcesses has the nodes of the latest scenario in the order of their starts.
var simProcesses []*runtime.PeerscopeNode

// PeerscopeForgetPids makes the ids of a scenario independent of earlier tests.
//
//go:norace
func PeerscopeForgetPids() { simProcesses = nil }

// PeerscopeAssignPid is called before a node starts.
//
//go:norace
func PeerscopeAssignPid(node *runtime.PeerscopeNode) {
	// The race detector would see append and copy.
	all := make([]*runtime.PeerscopeNode, len(simProcesses)+1)
	for i, earlier := range simProcesses {
		all[i] = earlier
	}
	node.Pid = simFirstPid + len(simProcesses)
	all[len(simProcesses)] = node
	simProcesses = all
}

// simOwnPid returns 0 for the test and its clients.
//
//go:norace
func simOwnPid() int {
	if node := runtime.PeerscopeOwnNode(); node != nil {
		return node.Pid
	}
	return 0
}

// simProcess returns nil for an id that is not made up.
//
//go:nosplit
//go:norace
func simProcess(pid int32) *runtime.PeerscopeNode {
	index := uint(int(pid) - simFirstPid)
	if index >= uint(len(simProcesses)) {
		return nil
	}
	// A build for a debugger would keep the bounds check, whose panic needs more stack than a system call may use.
	first := unsafe.Pointer(unsafe.SliceData(simProcesses))
	return *(**runtime.PeerscopeNode)(unsafe.Add(first, uintptr(index)*unsafe.Sizeof(first)))
}

// simCheckKill refuses a call of Kill that could have an effect, or a wrong result. Signal 0 only asks whether a process exists.
//
//go:norace
func simCheckKill(pid int, signal Signal) {
	target := simProcess(int32(pid))
	hasEnded := target != nil && *target.Killed
	if signal != 0 && !hasEnded {
		simRefuse("the program sends a signal")
	}
	if simOwnPid() == 0 || uintptr(pid) != simRealPid() {
		return
	}
	for _, process := range simProcesses {
		if *process.Killed {
			simRefuse("a node probes the process id that all nodes share, which C and package unix return; use os.Getpid")
		}
	}
}

//go:nosplit
//go:norace
func simRealPid() uintptr {
	pid, _ := rawSyscallNoError(SYS_GETPID, 0, 0, 0)
	return pid
}

// These calls have the same number on all architectures.
const (
	simPidfdOpen  = 434
	simOpenat2    = 437
	simFaccessat2 = 439
)

// simTranslatePids precedes each system call while there are nodes. It replaces the id of a living node with the real one.
// It returns the call's error if the kernel must not get it.
//
//go:nosplit
//go:norace
func simTranslatePids(trap uintptr, a1, a2, a3 *uintptr) Errno {
	const ofUser = 2 // PRIO_USER
	var first, second *uintptr
	var signal uintptr
	switch trap {
	case SYS_KILL, SYS_TKILL, SYS_RT_SIGQUEUEINFO:
		first, signal = a1, *a2
	case SYS_TGKILL, SYS_RT_TGSIGQUEUEINFO:
		first, second, signal = a1, a2, *a3
	case SYS_SETPGID:
		first, second = a1, a2
	case SYS_GETPGID, SYS_GETSID, SYS_PRLIMIT64, SYS_WAIT4, simPidfdOpen, SYS_SCHED_GETAFFINITY, SYS_SCHED_SETAFFINITY,
		SYS_SCHED_GETPARAM, SYS_SCHED_SETPARAM, SYS_SCHED_GETSCHEDULER, SYS_SCHED_SETSCHEDULER, SYS_SCHED_RR_GET_INTERVAL:
		first = a1
	case SYS_WAITID, SYS_IOPRIO_GET, SYS_IOPRIO_SET, SYS_PTRACE, SYS_PERF_EVENT_OPEN:
		first = a2
	case SYS_GETPRIORITY, SYS_SETPRIORITY:
		if *a1 != ofUser {
			first = a2
		}
	case SYS_OPENAT, SYS_READLINKAT, SYS_FACCESSAT, simOpenat2, simFaccessat2, simFstatat, simStatx:
		return simTranslatePath(a2)
	}
	for _, argument := range [2]*uintptr{first, second} {
		if argument == nil {
			break
		}
		pid := int32(*argument)
		// A negative id names a group, which a node does not lead.
		process := simProcess(max(pid, -pid))
		switch {
		case process == nil:
		case trap == SYS_WAIT4 || trap == SYS_WAITID:
			return ECHILD
		case pid < 0 || *process.Killed:
			return ESRCH
		case trap == simPidfdOpen:
			return ENOSYS // A signal through the descriptor would reach the test. Callers fall back to kill.
		case signal != 0:
			runtime.PeerscopeRefuseInCall("the program sends a signal")
		default:
			*argument = simRealPid()
		}
	}
	return 0
}

// simOwnProcPath is the argument of the call in progress. Only one goroutine runs at a time.
var simOwnProcPath [256]byte

// simTranslatePath turns /proc/PID of a living node into /proc/self.
//
//go:nosplit
//go:norace
func simTranslatePath(argument *uintptr) Errno {
	const prefix, own, digits = "/proc/", "/proc/self", 7
	// The path ends with a zero, which stops each loop.
	path := *(**[len(simOwnProcPath)]byte)(unsafe.Pointer(argument))
	if *argument == 0 {
		return 0
	}
	at, pid := 0, int32(0)
	for ; at < len(prefix); at++ {
		if path[at] != prefix[at] {
			return 0
		}
	}
	for ; at < len(prefix)+digits && '0' <= path[at] && path[at] <= '9'; at++ {
		pid = 10*pid + int32(path[at]-'0')
	}
	process := simProcess(pid)
	if process == nil || path[at] != '/' && path[at] != 0 {
		return 0
	}
	if *process.Killed {
		return ENOENT
	}
	for i := 0; i < len(own); i++ {
		simOwnProcPath[i] = own[i]
	}
	for to := len(own); at < len(path); at, to = at+1, to+1 {
		simOwnProcPath[to] = path[at]
		if path[at] == 0 {
			*argument = uintptr(unsafe.Pointer(&simOwnProcPath))
			return 0
		}
	}
	return ENAMETOOLONG
}
