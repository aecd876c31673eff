// Executes socket system calls on the runtime's simulated sockets. No call for an IP or Unix socket reaches the kernel.

package syscall

import (
	"runtime"
	"unsafe"
)

type simSocket = runtime.PeerscopeSocket

// simPointers has a bit for each argument, from the second, that points to memory. It is -1 for other calls.
//
//go:nosplit
//go:norace
func simPointers(trap uintptr) int {
	switch trap {
	case SYS_CLOSE, SYS_LISTEN, SYS_SHUTDOWN, SYS_SPLICE, SYS_SENDFILE, SYS_IOCTL, SYS_FCNTL, SYS_DUP:
		return 0
	case SYS_READ, SYS_WRITE, SYS_WRITEV, SYS_BIND, SYS_CONNECT, SYS_SENDMSG, SYS_RECVMSG, SYS_RECVMMSG:
		return 0b00001
	case SYS_ACCEPT4, SYS_GETSOCKNAME, SYS_GETPEERNAME:
		return 0b00011
	case SYS_SETSOCKOPT:
		return 0b00100
	case SYS_GETSOCKOPT:
		return 0b01100
	case SYS_SENDTO:
		return 0b01001
	case SYS_RECVFROM:
		return 0b11001
	}
	return -1
}

// simIsSocketCall lets netlink through, with which package net lists the machine's interfaces. It also catches the
// calls that wait for the disk or for real time, and notes the one that starts to watch a file.
//
//go:nosplit
//go:norace
func simIsSocketCall(trap, a1 uintptr) bool {
	if trap == SYS_INOTIFY_ADD_WATCH {
		runtime.PeerscopeWatchesFiles = true
	}
	return trap == SYS_SOCKET && a1 != AF_NETLINK || trap == SYS_FSYNC || trap == SYS_FDATASYNC || simSleeps(trap) ||
		a1 >= runtime.PeerscopeFirstSocket && a1 <= runtime.PeerscopeLastSocket && simPointers(trap) >= 0
}

// simSleeps reports whether a call is used to let real time pass, during which the virtual clock would stand still.
//
//go:nosplit
//go:norace
func simSleeps(trap uintptr) bool {
	const selectOnAmd64 = 23
	return trap == SYS_NANOSLEEP || trap == SYS_CLOCK_NANOSLEEP || trap == SYS_PSELECT6 || runtime.GOARCH == "amd64" && trap == selectOnAmd64
}

// simCall has the arguments after the descriptor, as numbers and, where they are, as pointers.
type simCall struct {
	numbers  [5]uintptr
	pointers [5]unsafe.Pointer
}

// simSocketCall turns addresses into pointers before the stack can move.
//
//go:nosplit
//go:norace
func simSocketCall(trap, a1, a2, a3, a4, a5, a6 uintptr) (r1, r2 uintptr, err Errno) {
	c := simCall{numbers: [5]uintptr{a2, a3, a4, a5, a6}}
	for i, mask := 0, simPointers(trap); mask > 0; i, mask = i+1, mask>>1 {
		if mask&1 != 0 {
			*(*uintptr)(unsafe.Pointer(&c.pointers[i%5])) = c.numbers[i%5]
		}
	}
	n, errno := c.execute(trap, a1)
	if errno != 0 {
		return ^uintptr(0), 0, Errno(errno)
	}
	return uintptr(n), 0, 0
}

//go:norace
//go:noinline
//go:nocheckptr
func (c *simCall) execute(trap, a1 uintptr) (n, errno int) {
	if trap == SYS_SOCKET {
		return simNewSocket(a1, c.numbers[0], c.numbers[1])
	}
	if simSleeps(trap) {
		simRefuse("the program waits in the system call select or nanosleep")
	}
	if trap == SYS_FSYNC || trap == SYS_FDATASYNC {
		return 0, simSync(a1)
	}
	s, p, size := runtime.PeerscopeSocketOf(a1), &c.pointers, &c.numbers
	if s == nil || s.IsClosed() && trap != SYS_CLOSE {
		return 0, int(EBADF)
	}
	switch trap {
	case SYS_CLOSE:
		s.Close()
	case SYS_LISTEN:
		errno = s.Listen()
	case SYS_SHUTDOWN:
		errno = s.Shutdown(size[0] != SHUT_WR, size[0] != SHUT_RD)
	case SYS_BIND:
		errno = simBind(s, simDecode(p[0], size[1]))
	case SYS_CONNECT:
		errno = simConnect(s, simDecode(p[0], size[1]))
	case SYS_ACCEPT4:
		if s, errno = s.Accept(); errno == 0 {
			simEncode(s, s.Remote, p[0], (*uint32)(p[1]))
			n = s.Descriptor
		}
	case SYS_GETSOCKNAME:
		simEncode(s, s.Local, p[0], (*uint32)(p[1]))
	case SYS_GETPEERNAME:
		if !s.IsConnected() {
			return 0, int(ENOTCONN)
		}
		simEncode(s, s.Remote, p[0], (*uint32)(p[1]))
	case SYS_SETSOCKOPT:
		simSetOption(s, simOptionName{size[0], size[1]}, simBytes(p[2], size[3]))
	case SYS_GETSOCKOPT:
		errno = simGetOption(s, simOptionName{size[0], size[1]}, p[2], (*uint32)(p[3]))
	case SYS_WRITE, SYS_SENDTO:
		return simSend(s, simBytes(p[0], size[1]), p[3], size[4])
	case SYS_WRITEV:
		return simSend(s, simGather(unsafe.Slice((*Iovec)(p[0]), size[1])), nil, 0)
	case SYS_SENDMSG:
		m := (*Msghdr)(p[0])
		if m.Controllen > 0 && s.IsUnix {
			simRefuse("the program passes descriptors or credentials over a socket")
		}
		return simSend(s, simGather(unsafe.Slice(m.Iov, m.Iovlen)), unsafe.Pointer(m.Name), uintptr(m.Namelen))
	case SYS_READ:
		n, _, _, errno = s.Receive(simBytes(p[0], size[1]), false)
	case SYS_RECVFROM:
		n, _, errno = simReceive(s, simBytes(p[0], size[1]), size[2], p[3], (*uint32)(p[4]))
	case SYS_RECVMSG:
		return simReceiveMessage(s, (*Msghdr)(p[0]), size[1])
	case SYS_RECVMMSG:
		return simReceiveBatch(s, unsafe.Slice((*simBatched)(p[0]), size[1]), size[2])
	case SYS_SPLICE, SYS_SENDFILE:
		errno = int(EINVAL) // Go then copies the bytes itself.
	default:
		simRefuse("the program uses the descriptor of a socket directly")
	}
	return n, errno
}

//go:norace
func simNewSocket(family, kind, protocol uintptr) (descriptor, errno int) {
	const typeMask, multipathTCP = 0xf, 262
	switch {
	case protocol == multipathTCP:
		return 0, int(EPROTONOSUPPORT)
	case family != AF_UNIX && family != AF_INET && family != AF_INET6, kind&SOCK_NONBLOCK == 0,
		kind&typeMask != SOCK_STREAM && kind&typeMask != SOCK_DGRAM, protocol != 0 && protocol != IPPROTO_TCP && protocol != IPPROTO_UDP:
		simRefuse("the program opens a socket that is not a TCP, UDP or Unix socket of package net")
	}
	return runtime.PeerscopeNewSocket(family == AF_UNIX, family == AF_INET6, kind&typeMask == SOCK_DGRAM).Descriptor, 0
}

//go:nocheckptr
func simBytes(p unsafe.Pointer, size uintptr) []byte {
	if p == nil {
		return nil
	}
	return unsafe.Slice((*byte)(p), size)
}

func simGather(parts []Iovec) (all []byte) {
	for _, part := range parts {
		all = append(all, simBytes(unsafe.Pointer(part.Base), uintptr(part.Len))...)
	}
	return all
}

//go:norace
func simSend(s *simSocket, bytes []byte, address unsafe.Pointer, size uintptr) (n, errno int) {
	to, named := s.Remote, (*simAddress)(nil)
	if address != nil && size > 0 && s.IsDatagram {
		to, named = simDecode(address, size), &to
		if errno = simFindFile(s, &to); errno != 0 {
			return 0, errno
		}
	}
	n, errno, isUnheard := s.Send(bytes, named)
	if isUnheard {
		simRefuseIfReal(s, to)
	}
	return n, errno
}

//go:norace
func simReceive(s *simSocket, buffer []byte, flags uintptr, address unsafe.Pointer, addressSize *uint32) (n int, result int32, errno int) {
	n, size, from, errno := s.Receive(buffer, flags&MSG_PEEK != 0)
	if errno == 0 && s.IsDatagram {
		simEncode(s, from, address, addressSize)
		if size > n {
			result = MSG_TRUNC
		}
	}
	return n, result, errno
}

//go:norace
func simReceiveMessage(s *simSocket, m *Msghdr, flags uintptr) (n, errno int) {
	m.Controllen = 0
	n, m.Flags, errno = simReceive(s, simBytes(unsafe.Pointer(m.Iov.Base), uintptr(m.Iov.Len)), flags, unsafe.Pointer(m.Name), &m.Namelen)
	return n, errno
}

// simBatched is struct mmsghdr.
type simBatched struct {
	header Msghdr
	length uint32
}

// simReceiveBatch returns an error only if there is no message at all.
//
//go:norace
func simReceiveBatch(s *simSocket, batch []simBatched, flags uintptr) (count, errno int) {
	for ; count < len(batch); count++ {
		n, errno := simReceiveMessage(s, &batch[count].header, flags)
		if errno != 0 && count == 0 {
			return 0, errno
		} else if errno != 0 {
			break
		}
		batch[count].length = uint32(n)
	}
	return count, 0
}

// simSync only checks the descriptor. No simulation loses power, and waiting for the disk can take most of a run.
func simSync(fd uintptr) (errno int) {
	var stat Stat_t
	if runtime.PeerscopeSocketOf(fd) != nil {
		return int(EINVAL)
	} else if Fstat(int(fd), &stat) != nil {
		return int(EBADF)
	} else if kind := stat.Mode & S_IFMT; kind != S_IFREG && kind != S_IFDIR && kind != S_IFBLK {
		return int(EINVAL)
	}
	return 0
}
