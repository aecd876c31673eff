// Converts the addresses of simulated sockets to and from the kernel's format, and handles the files of Unix sockets.
// It also recognizes addresses outside the process, which a simulation must refuse.

package syscall

import (
	"runtime"
	"unsafe"
)

type simAddress = runtime.PeerscopeAddress

// simDecode reads a sockaddr.
//
//go:norace
func simDecode(p unsafe.Pointer, size uintptr) (a simAddress) {
	bytes := simBytes(p, size)
	switch *(*uint16)(p) {
	case AF_INET:
		a.IP = [16]byte{10: 0xff, 11: 0xff, 12: bytes[4], 13: bytes[5], 14: bytes[6], 15: bytes[7]}
	case AF_INET6:
		a.IP = [16]byte(bytes[8:24])
	default:
		if a.Path = string(bytes[2:]); a.Path != "" && a.Path[0] != 0 {
			a.Path = a.Path[:clen(bytes[2:])]
		}
		return a
	}
	a.Port = int(bytes[2])<<8 | int(bytes[3])
	return a
}

// simEncode writes a sockaddr of the socket's family, if the caller wants one.
//
//go:norace
func simEncode(s *simSocket, a simAddress, p unsafe.Pointer, size *uint32) {
	if p == nil {
		return
	}
	var bytes [SizeofSockaddrAny]byte
	n := SizeofSockaddrInet4
	bytes[0], bytes[2], bytes[3] = AF_INET, byte(a.Port>>8), byte(a.Port)
	switch {
	case s.IsUnix:
		bytes[0], n = AF_UNIX, 2+copy(bytes[2:], a.Path)
	case s.IsIPv6:
		bytes[0], n = AF_INET6, SizeofSockaddrInet6
		copy(bytes[8:], a.IP[:])
	default:
		copy(bytes[4:], a.IP[12:])
	}
	copy(simBytes(p, uintptr(*size)), bytes[:n])
	*size = uint32(n)
}

// simFindFile identifies the socket file of an address, if it has one. The file is real, so a test can remove or link it.
func simFindFile(s *simSocket, a *simAddress) (errno int) {
	if s.IsUnix && a.Path == "" {
		return int(EINVAL)
	}
	if a.Path == "" || a.Path[0] == 0 {
		return 0
	}
	var stat Stat_t
	if err := Stat(a.Path, &stat); err != nil {
		return int(err.(Errno))
	}
	a.File = [2]uint64{uint64(stat.Dev), stat.Ino}
	return 0
}

// simBindToAnyName gives a Unix socket a free abstract name of five hexadecimal digits, as unix(7) describes for autobind.
func simBindToAnyName(s *simSocket) (errno int) {
	for number := 0; ; number++ {
		name := []byte{0}
		for shift := 16; shift >= 0; shift -= 4 {
			name = append(name, "0123456789abcdef"[number>>shift&0xf])
		}
		if errno = s.Bind(simAddress{Path: string(name)}); errno != int(EADDRINUSE) {
			return errno
		}
	}
}

func simBind(s *simSocket, a simAddress) (errno int) {
	if s.IsUnix && a.Path == "" {
		return simBindToAnyName(s)
	}
	if a.Path != "" && a.Path[0] != 0 {
		if err := Mknod(a.Path, S_IFSOCK|0o777, 0); err == EEXIST {
			return int(EADDRINUSE)
		} else if err != nil {
			return int(err.(Errno))
		}
	} else if !a.IsLoopback() {
		simRefuse("the program binds a socket to an address other than loopback")
	}
	if errno = simFindFile(s, &a); errno != 0 {
		return errno
	}
	if errno = s.Bind(a); errno == 0 {
		simRemember(s)
	}
	return errno
}

func simConnect(s *simSocket, a simAddress) (errno int) {
	if errno = simFindFile(s, &a); errno != 0 {
		return errno
	}
	if errno = s.Connect(a); errno == int(ECONNREFUSED) {
		simRefuseIfReal(s, a)
	}
	return errno
}

// simUnheard is an address at which no real socket is expected: the program has bound it, or has tried it before.
type simUnheard struct {
	port int
	file [2]uint64
	next *simUnheard
}

var simUnheardAddresses *simUnheard

//go:norace
func simRemember(s *simSocket) {
	simUnheardAddresses = &simUnheard{s.Local.Port, s.Local.File, simUnheardAddresses}
}

// simRefuseIfReal is called when no simulated socket has an address. If a real one may have it, such as a database on
// this machine, a refused connection would be a failure of our own making.
//
//go:norace
func simRefuseIfReal(s *simSocket, a simAddress) {
	if !a.IsLoopback() {
		simRefuse("the program uses the network beyond loopback")
	}
	for known := simUnheardAddresses; known != nil; known = known.next {
		if known.port == a.Port && known.file == a.File {
			return
		}
	}
	simUnheardAddresses = &simUnheard{a.Port, a.File, simUnheardAddresses}
	var stat Stat_t
	isReal := a.File != [2]uint64{} && Stat(a.Path, &stat) == nil && stat.Mode&S_IFMT == S_IFSOCK
	if s.IsDatagram && !s.IsUnix {
		isReal = simKernelListens("/proc/net/udp", a.Port, "07") || simKernelListens("/proc/net/udp6", a.Port, "07")
	} else if !s.IsUnix {
		isReal = simKernelListens("/proc/net/tcp", a.Port, "0A") || simKernelListens("/proc/net/tcp6", a.Port, "0A")
	}
	if isReal {
		simRefuse("the program connects to a socket of another process")
	}
}

// simKernelListens looks in a table of /proc for a socket with this port and state, and without a remote address.
func simKernelListens(table string, port int, state string) bool {
	fd, err := Open(table, O_RDONLY|O_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer Close(fd)
	var text []byte
	for buffer := make([]byte, 1<<16); ; {
		n, _ := Read(fd, buffer)
		if n <= 0 {
			break
		}
		text = append(text, buffer[:n]...)
	}
	const digits = "0123456789ABCDEF"
	remote := "00000000"
	if table[len(table)-1] == '6' {
		remote += remote + remote + remote
	}
	want := ":" + string([]byte{digits[port>>12], digits[port>>8&15], digits[port>>4&15], digits[port&15]}) + " " + remote + ":0000 " + state
	for i := 0; i+len(want) <= len(text); i++ {
		if string(text[i:i+len(want)]) == want {
			return true
		}
	}
	return false
}
