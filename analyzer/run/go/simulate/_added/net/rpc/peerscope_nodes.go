// Gives each node of a scenario its own default server.

package rpc

import "runtime"

func init() {
	runtime.PeerscopePerNode(&DefaultServer, NewServer)
}
