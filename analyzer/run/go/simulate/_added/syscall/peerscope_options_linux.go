// The options of simulated sockets. Most make no difference on loopback, and are only kept for the program to read.

package syscall

import (
	"runtime"
	"unsafe"
)

const simReusePort, simUserTimeout = 15, 18

type simOptionName = [2]uintptr

// simKeptOptions can be read. Each has its size in words of 32 bits, and the default of its first word.
var simKeptOptions = [...]struct {
	name    simOptionName
	words   int
	initial int32
	isFlag  bool
}{
	{simOptionName{SOL_SOCKET, SO_REUSEADDR}, 1, 0, true},
	{simOptionName{SOL_SOCKET, simReusePort}, 1, 0, true},
	{simOptionName{SOL_SOCKET, SO_KEEPALIVE}, 1, 0, true},
	{simOptionName{SOL_SOCKET, SO_BROADCAST}, 1, 0, true},
	{simOptionName{SOL_SOCKET, SO_LINGER}, 2, 0, true},
	{simOptionName{SOL_SOCKET, SO_RCVTIMEO}, 4, 0, false},
	{simOptionName{SOL_SOCKET, SO_SNDTIMEO}, 4, 0, false},
	{simOptionName{SOL_SOCKET, SO_ERROR}, 1, 0, false},
	{simOptionName{IPPROTO_TCP, TCP_NODELAY}, 1, 0, true},
	{simOptionName{IPPROTO_TCP, TCP_CORK}, 1, 0, true},
	{simOptionName{IPPROTO_TCP, TCP_KEEPIDLE}, 1, 7200, false},
	{simOptionName{IPPROTO_TCP, TCP_KEEPINTVL}, 1, 75, false},
	{simOptionName{IPPROTO_TCP, TCP_KEEPCNT}, 1, 9, false},
	{simOptionName{IPPROTO_TCP, simUserTimeout}, 1, 0, false},
	{simOptionName{IPPROTO_IP, IP_TOS}, 1, 0, false},
	{simOptionName{IPPROTO_IP, IP_TTL}, 1, 64, false},
	{simOptionName{IPPROTO_IPV6, IPV6_V6ONLY}, 1, 0, true},
	{simOptionName{IPPROTO_IPV6, IPV6_TCLASS}, 1, 0, false},
	{simOptionName{IPPROTO_IPV6, IPV6_UNICAST_HOPS}, 1, 64, false},
}

//go:norace
func simSetOption(s *simSocket, name simOptionName, bytes []byte) {
	const joinGroup, minBuffer = 42, 2304
	var value [4]int32
	copy(unsafe.Slice((*byte)(unsafe.Pointer(&value)), unsafe.Sizeof(value)), bytes)
	switch name {
	case simOptionName{SOL_SOCKET, SO_SNDBUF}:
		s.SendBuffer = max(2*int(value[0]), minBuffer)
	case simOptionName{SOL_SOCKET, SO_RCVBUF}:
		s.ReceiveBuffer = max(2*int(value[0]), minBuffer)
	case simOptionName{SOL_SOCKET, SO_LINGER}:
		s.ResetsOnClose = value[0] != 0 && value[1] == 0 && !s.IsUnix
	case simOptionName{SOL_SOCKET, simReusePort}:
		s.ReusesPort = value[0] != 0
	case simOptionName{IPPROTO_IPV6, IPV6_V6ONLY}:
		s.IsV6Only = value[0] != 0
	case simOptionName{IPPROTO_IP, IP_ADD_MEMBERSHIP}, simOptionName{IPPROTO_IPV6, IPV6_JOIN_GROUP}, simOptionName{IPPROTO_IP, joinGroup}, simOptionName{IPPROTO_IPV6, joinGroup}:
		simRefuse("the program uses multicast")
	}
	s.Options = &runtime.PeerscopeOption{Name: name, Value: value, Earlier: s.Options}
	if runtime.PeerscopeOnOption != nil {
		runtime.PeerscopeOnOption(s)
	}
}

//go:norace
//go:nocheckptr
func simGetOption(s *simSocket, name simOptionName, result unsafe.Pointer, size *uint32) (errno int) {
	if name[0] != SOL_SOCKET && s.IsUnix || name[0] == IPPROTO_TCP && s.IsDatagram || name[0] == IPPROTO_IPV6 && !s.IsIPv6 {
		return int(EOPNOTSUPP)
	}
	value := simOption(s, name)
	if value == nil && name[0] == IPPROTO_UDP {
		return int(ENOPROTOOPT) // Programs probe for offloading, which older kernels lack.
	} else if value == nil {
		simRefuse("the program reads an unusual option of a socket")
	}
	*size = uint32(copy(simBytes(result, uintptr(*size)), unsafe.Slice((*byte)(unsafe.Pointer(&value[0])), 4*len(value))))
	return 0
}

// simOption returns nil for an option that is not simulated.
//
//go:norace
func simOption(s *simSocket, name simOptionName) []int32 {
	const established, closed, listening = 1, 7, 10
	either := func(condition bool, yes, no int32) int32 {
		if condition {
			return yes
		}
		return no
	}
	switch name {
	case simOptionName{SOL_SOCKET, SO_SNDBUF}:
		return []int32{int32(s.SendBuffer)}
	case simOptionName{SOL_SOCKET, SO_RCVBUF}:
		return []int32{int32(s.ReceiveBuffer)}
	case simOptionName{SOL_SOCKET, SO_TYPE}:
		return []int32{either(s.IsDatagram, SOCK_DGRAM, SOCK_STREAM)}
	case simOptionName{SOL_SOCKET, SO_DOMAIN}:
		return []int32{either(s.IsUnix, AF_UNIX, either(s.IsIPv6, AF_INET6, AF_INET))}
	case simOptionName{SOL_SOCKET, SO_ACCEPTCONN}:
		return []int32{either(s.IsListener(), 1, 0)}
	case simOptionName{IPPROTO_TCP, TCP_INFO}:
		// The first byte is the state. The statistics are zero.
		info := make([]int32, SizeofTCPInfo/4)
		info[0] = either(s.IsListener(), listening, either(s.IsConnected(), established, closed))
		return info
	}
	for _, kept := range simKeptOptions {
		if kept.name != name {
			continue
		}
		value := [4]int32{kept.initial}
		for set := s.Options; set != nil; set = set.Earlier {
			if set.Name == name {
				value = set.Value
				break
			}
		}
		if kept.isFlag && value[0] != 0 {
			value[0] = 1
		}
		return value[:kept.words]
	}
	return nil
}
