// Connects the nodes of a scenario.

package net

import (
	"context"
	"os"
	"runtime"
	"syscall"
	"time"
)

// simAwaitLink delays a new connection while its link is cut.
func simAwaitLink(ctx context.Context, fd *netFD, address syscall.Sockaddr) error {
	to, ok := sockaddrToTCP(address).(*TCPAddr)
	if !ok {
		return nil
	}
	server := runtime.PeerscopeAddress{IP: [16]byte(to.IP.To16()), Port: to.Port}
	patience := 127 * time.Second // See tcp_syn_retries in tcp(7).
	for {
		wait := time.Duration(runtime.PeerscopeConnectDelay(fd.pfd.Sysfd, server))
		if wait == 0 {
			return nil
		}
		if patience == 0 {
			return os.NewSyscallError("connect", syscall.ETIMEDOUT)
		}
		wait = min(wait, patience)
		patience -= wait
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return mapErr(ctx.Err())
		}
	}
}

// A node must not wait for the lookup of another, which may crash.
func init() { runtime.PeerscopePerNode(&DefaultResolver, func() *Resolver { return &Resolver{} }) }
