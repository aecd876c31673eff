// Edits that make net/rpc and net/http report each call. The hooks are in _added/net, and rt/calls.go records the
// calls.

package simulate

const (
	rpcClient, rpcServer   = "net/rpc/client.go", "net/rpc/server.go"
	httpClient, httpServer = "net/http/transport.go", "net/http/server.go"
)

var callEdits = []edit{
	replace(rpcClient, "type Client struct {", "$0 peerscope any;"),
	replace(rpcClient, "go client.input()", "client.peerscope = peerscope().NewClient(); $0"),
	atStart(rpcClient, "(client *Client) input", "defer peerscope().Leave(peerscope().EnterReader(client.peerscope))"),
	atStart(rpcClient, "(client *Client) send", "peerscopeCall := peerscope().SendRPC(client.peerscope, call, call.ServiceMethod, call.Args)"),
	replace(rpcClient, "client.codec.WriteRequest(&client.request, call.Args)", "client.peerscopeWrite(call, peerscopeCall)"),
	atStart(rpcClient, "(call *Call) done", "call.peerscopeDone()"),
	replace(rpcClient, "return call.Error", "peerscope().ReturnRPC(call.Done); $0"),

	replace(rpcServer, "type Request struct {", "$0 peerscope any;"),
	atStart(rpcServer, "(server *Server) readRequest", "defer peerscopeRead(peerscope().EnterServer(codec), &req)"),
	replace(rpcServer, "returnValues := function.Call(", "peerscope().HandleRPC(req.peerscope, function, s.rcvr, argv); $0"),
	atStart(rpcServer, "(server *Server) sendResponse", "peerscope().ReplyRPC(req.peerscope, reply, errmsg)"),
	asTask(rpcServer, "service.call(server, sending, wg, mtype, req, argv, replyv, codec)", "req.ServiceMethod"),
	asTask(rpcServer, "server.ServeConn(conn)", `"net/rpc connection"`),

	replace(httpClient, "type persistConn struct {", "$0 peerscope any;"),
	replace(httpClient, "go pconn.readLoop()", "pconn.peerscope = peerscope().NewClient(); $0"),
	atStart(httpClient, "(pc *persistConn) readLoop", "defer peerscope().Leave(peerscope().EnterReader(pc.peerscope))"),
	atStart(httpClient, "(pc *persistConn) writeLoop", "defer peerscope().Leave(peerscope().EnterWriter(pc.peerscope))"),
	atStart(httpClient, "(pc *persistConn) roundTrip", "defer peerscopeReturn(pc.peerscopeSend(req.Request), &resp, &err)"),

	replace(httpServer, "type conn struct {", "$0 peerscope any;"),
	asTask(httpServer, "c.serve(connCtx)", `"HTTP connection"`),
	replace(httpServer, "w, err := c.readRequest(ctx)", "w, err := c.peerscopeRead(ctx)"),
	replace(httpServer, "_, err := c.bufr.Peek(4); err != nil", "err := c.peerscopeAwait(); err != nil"),
	atStart(httpServer, "(cw *chunkWriter) writeHeader", `cw.res.conn.peerscopeReply(cw.res.status, "ok")`),
	atStart(httpServer, "(c *conn) hijackLocked", `c.peerscopeReply(0, "ok")`),
	atStart(httpServer, "(c *conn) close", `c.peerscopeReply(0, "error")`),
}

// asTask records the start and the end of the goroutine that a go statement starts.
func asTask(file, call, name string) edit {
	return replace(file, "go "+call, "go peerscope().RunTask(peerscope().NewTask("+name+"), func() { "+call+" })")
}
