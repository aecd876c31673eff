// Gives each node of a scenario its own default server.

package rpc

import "runtime"

func (server *Server) simOwn() *Server {
	if runtime.PeerscopeOwnNode() == nil || server != DefaultServer {
		return server
	}
	return runtime.PeerscopeOwn(server, NewServer)
}
