// Reports operations on sockets, so that the search can compare their order in two runs.

package net

import "runtime"

// simObservePort identifies an address by its port, because a host has several names.
func simObservePort(isWrite bool, address string) func() {
	return runtime.PeerscopeWatch(isWrite, func() string {
		_, port, err := SplitHostPort(address)
		if err != nil {
			return address
		} else if port == "0" {
			return ""
		}
		return port
	})
}

// simObserve gives both ends of a connection one name. Only closing conflicts with other calls: a read waits for a write.
func (c *conn) simObserve(closes bool) func() {
	return runtime.PeerscopeWatch(closes, func() string {
		if !c.ok() || c.fd.laddr == nil || c.fd.raddr == nil {
			return ""
		}
		local, remote := c.fd.laddr.String(), c.fd.raddr.String()
		return min(local, remote) + " " + max(local, remote)
	})
}
