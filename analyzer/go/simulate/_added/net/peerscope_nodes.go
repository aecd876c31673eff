// Connects the nodes of a scenario.

package net

import (
	"context"
	"runtime"
	"syscall"
	"time"
)

// simAwaitLink delays a new connection while its link is cut.
func simAwaitLink(ctx context.Context, fd *netFD, address syscall.Sockaddr) error {
	to, ok := sockaddrToTCP(address).(*TCPAddr)
	for ok {
		wait := runtime.PeerscopeConnectDelay(fd.pfd.Sysfd, runtime.PeerscopeAddress{IP: [16]byte(to.IP.To16()), Port: to.Port})
		if wait == 0 {
			break
		}
		select {
		case <-time.After(time.Duration(wait)):
		case <-ctx.Done():
			return mapErr(ctx.Err())
		}
	}
	return nil
}

// A node must not wait for the lookup of another, which may crash.
func init() { runtime.PeerscopePerNode(&DefaultResolver, func() *Resolver { return &Resolver{} }) }
