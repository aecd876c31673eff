//go:build simulation

// Matches each net/rpc or HTTP request that a client sends with the server's handling of it, in a simulation.
//
// No id is added to a request. A client writes its requests one at a time, and the server at the other end of the
// socket reads them in that order, so the order is enough to match them, whatever the codec.
//
// Only one goroutine runs at a time in a simulation, so this state needs no lock.

package rt

import (
	"runtime"
	"unsafe"
)

// callHooks has the methods that the overlays of net/rpc and net/http call. They cannot name the types of this package.
type callHooks struct{}

//go:linkname installedCallHooks peerscope.calls
var installedCallHooks interface{}

// HTTP/2 has a symbol of its own, because it may be in the same package as HTTP/1.
//
//go:linkname installedStreamHooks peerscope.streamCalls
var installedStreamHooks interface{}

func init() {
	if Enabled() {
		installedCallHooks, installedStreamHooks = callHooks{}, callHooks{}
	}
}

// netClient is the calling end of a connection.
type netClient struct {
	socket   *netSocket // nil until it is first used, and for another transport such as net.Pipe.
	callee   *Scope     // The Raft that handled its latest call.
	unread   []*netCall
	written  int
	isPaired bool // A server without a socket is known to read its requests.
}

// netConnection is the serving end.
type netConnection struct {
	socket   *netSocket
	client   *netClient
	requests int // How many it has read.
}

// netCall is what both ends know about a call.
type netCall struct {
	id               uint64
	protocol, method string
	key              string // The part of the request that both ends see alike.
	position         int    // Among the requests of its client, or the id of its HTTP/2 stream.
	isRaft           bool
	client           *netClient
	caller, callee   callEnd
	result           []interface{} // The fields of rpc.return, until the caller has them.
	isReplied        bool
}

type callEnd struct {
	scope *Scope // nil if unknown.
	site  *Site
}

// netRole is what a goroutine currently does for a client or a server. It gives a meaning to the sockets that it uses.
type netRole struct {
	client     *netClient
	connection *netConnection
	stream     *netCall // An HTTP/2 request, until its first bytes are written.
	reads      bool
	isPassive  bool // The goroutine only runs when another one gives it work.
	outer      *netRole
}

var (
	netRoles       table[*netRole] // By goroutine descriptor.
	netConnections objectTable[netConnection]
	// unpairedClients have written a request to something other than a socket.
	unpairedClients []*netClient
	passiveRoles    int
)

func (callHooks) NewClient() interface{} { return &netClient{} }

// EnterReader marks the goroutine that reads a client's replies. Each Enter method is followed by Leave.
func (callHooks) EnterReader(client interface{}) interface{} {
	c, _ := client.(*netClient)
	return enterRole(&netRole{client: c, reads: true})
}

// EnterWriter marks the goroutine that writes all requests of a client.
func (callHooks) EnterWriter(client interface{}) interface{} {
	c, _ := client.(*netClient)
	passiveRoles++
	return enterRole(&netRole{client: c, isPassive: true})
}

// EnterRequest marks a caller that writes its own request.
func (callHooks) EnterRequest(call interface{}) interface{} {
	c := call.(*netCall)
	c.enqueue()
	return enterRole(&netRole{client: c.client})
}

// EnterServer marks a goroutine that reads a request. The argument identifies the connection.
func (callHooks) EnterServer(connection interface{}) interface{} {
	rec.Lock()
	o, _ := netConnections.find(dataWord(connection))
	rec.Unlock()
	return enterRole(&netRole{connection: &o.state, reads: true})
}

func enterRole(role *netRole) *netRole {
	role.outer = netRoles.get(getg())
	netRoles.put(getg(), role)
	return role
}

func (callHooks) Leave(entered interface{}) {
	role := entered.(*netRole)
	if role.isPassive {
		passiveRoles--
	}
	if c := role.client; c != nil && role.reads {
		unpairedClients = without(unpairedClients, c)
	}
	if role.outer != nil {
		netRoles.put(getg(), role.outer)
	} else {
		netRoles.del(getg())
	}
}

// use notes that the goroutine reads or writes a socket.
func (role *netRole) use(s *netSocket, reads bool) {
	switch {
	case role.reads != reads:
	case role.stream != nil:
		s.streams.put(uint64(role.stream.position), role.stream)
		role.stream = nil
	case role.connection != nil:
		role.connection.socket = s
	case role.isPassive && s.isAccepted: // A proxy reads the body from its own caller, which may get a "100 Continue".
	case role.client != nil && role.client.socket == nil:
		role.client.socket, s.client = s, role.client
		unpairedClients = without(unpairedClients, role.client)
	}
}

func newNetCall(protocol, method, key string) *netCall {
	return &netCall{id: NextID(), protocol: protocol, method: method, key: key}
}

func (call *netCall) enqueue() {
	c := call.client
	call.position = c.written
	c.written++
	if c.unread = push(c.unread, call); c.socket == nil && !c.isPaired {
		unpairedClients = push(without(unpairedClients, c), c)
	}
}

// Withdraw forgets a request that could not be written.
func (callHooks) Withdraw(call interface{}) {
	c := call.(*netCall)
	c.client.written--
	c.client.unread = without(c.client.unread, c)
}

// take returns the call whose request the connection has just read. If its sender is unknown, the call is a new one.
func (c *netConnection) take(protocol, method, key string) (call *netCall) {
	if c.socket == nil && c.requests == 0 {
		if c.client = onlySender(key); c.client == nil {
			// The request was in a buffer already, after a TLS handshake or a look at the first bytes.
			c.socket, _ = Current().lastSocket.(*netSocket)
		}
	}
	if c.socket != nil && c.socket.other != nil {
		c.client = c.socket.other.client
	}
	position := c.requests
	c.requests++
	for i := 0; c.client != nil && call == nil && i < len(c.client.unread); i++ {
		if next := c.client.unread[i]; next.position >= position && next.key == key {
			call, c.client.unread = next, c.client.unread[i+1:]
		}
	}
	if call == nil {
		call = newNetCall(protocol, method, key)
	}
	return call
}

// onlySender returns the client without a socket that has sent this first request, or nil if several could have.
func onlySender(key string) (sender *netClient) {
	for _, c := range unpairedClients {
		if len(c.unread) > 0 && c.unread[0].key == key {
			if sender != nil {
				return nil
			}
			sender = c
		}
	}
	if sender != nil {
		sender.isPaired, unpairedClients = true, without(unpairedClients, sender)
	}
	return sender
}

// event returns the fields of one of the call's events. The other end is named only if its id means the same there.
func (call *netCall) event(g *G, direction string, other *Scope, fields []interface{}) []interface{} {
	all := append(make([]interface{}, 0, 8+len(fields)), "rpc", call.id, "method", call.method, "protocol", call.protocol)
	if other != nil && other.Peer != nil && other.Test == g.Scope.Test && other.Cluster == g.Scope.Cluster {
		all = push(push(all, interface{}(direction)), other.Peer)
	}
	for _, field := range fields {
		all = push(all, field)
	}
	return all
}

func (call *netCall) send(client interface{}, fields []interface{}) {
	g := Current()
	if call.client, _ = client.(*netClient); call.client == nil {
		call.client = &netClient{} // It is one of HTTP/2, or older than this package's initialization.
	}
	call.caller = callEnd{g.Scope, userSite(g)}
	if hasRaft() {
		leaveRaft(g)
		call.callee.scope = call.client.callee
	} else if s := call.client.socket; s != nil && s.other != nil && s.other.isAccepted && s.other.server != nil {
		call.callee.scope = s.other.server.scope
	}
	g.Emit(call.caller.site, "rpc.send", call.event(g, "to", call.callee.scope, fields)...)
}

func (call *netCall) receive(site *Site, fields []interface{}) {
	g := Current()
	call.callee = callEnd{g.Scope, site}
	g.Emit(site, "rpc.recv", call.event(g, "from", call.caller.scope, fields)...)
}

func (call *netCall) reply(fields []interface{}) {
	if !call.isReplied {
		g := Current()
		call.isReplied = true
		g.Emit(call.callee.site, "rpc.reply", call.event(g, "to", call.caller.scope, fields)...)
	}
}

// returnTo is called with the recorder's lock.
func (call *netCall) returnTo(g *G) {
	g.emit(call.caller.site, "rpc.return", call.event(g, "from", call.callee.scope, call.result)...)
	call.returnToRaft(g)
}

// NewTask is a go statement of the standard library. Unlike one of the user's, it takes no step.
func (callHooks) NewTask(name string) interface{} {
	site := At(hashString(name), "", name)
	rec.Lock()
	defer rec.Unlock()
	unstartedTasks++
	parent := knownTask()
	if parent == nil {
		return newTask(site, creator())
	}
	child := newTask(site, parent)
	parent.record(site, taskSpawn, child.ID)
	return child
}

func (callHooks) RunTask(task interface{}, body func()) {
	g, returned := task.(*G), false
	g.start()
	defer g.finish(&returned)
	body()
	returned = true
}

var userSites table[*Site] // By the hash of the return addresses.

// userSite returns the innermost line of the user's code on the stack, or else the start of the goroutine.
func userSite(g *G) *Site {
	const maxFrames = 48
	var key uint64
	for frame, depth := framePointer(), 0; frame != nil && depth < maxFrames; frame, depth = frame.caller, depth+1 {
		key = (key^key>>32)*0x9e3779b97f4a7c15 + frame.returnTo
	}
	site := userSites.get(key)
	if site == nil {
		site = &unknownSite
		for _, frame := range callStack() {
			if isUserFrame(frame) {
				site = frameSite(frame)
				break
			}
		}
		userSites.put(key, site)
	}
	if site == &unknownSite {
		return g.site
	}
	return site
}

var functionSites table[*Site]

// functionSite returns the line of a function, if it is in the user's code.
func functionSite(code unsafe.Pointer) *Site {
	site := functionSites.get(addressKey(code))
	if site == nil {
		site = &unknownSite
		if frame, _ := runtime.CallersFrames([]uintptr{uintptr(code) + 1}).Next(); isUserFrame(frame) {
			site = frameSite(frame)
		}
		functionSites.put(addressKey(code), site)
	}
	return site
}
