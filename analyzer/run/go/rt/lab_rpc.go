// Records the RPCs that go through the labs' labrpc network, and the key/value operations of the labs' clients.

package rt

import (
	"encoding/binary"
	"os"
	"reflect"
	"strconv"
	"strings"
	"time"
)

// A request ends with a tag that gob ignores: the RPC's id, the sender plus one, its log layout, and tagMagic.
const (
	tagMagic = "\xf0ps\x01"
	tagSize  = 8 + 2 + len(tagMagic)
)

// RPC is one end of a call.
type RPC struct {
	id           uint64
	method       string
	other        int // the peer at the other end, or -1
	isRaft       bool
	site         *Site
	predicate    *Site
	reply        reflect.Value
	visit        Visit
	snapshotTerm int
	accepted     bool
	hasArrived   bool         // the reply
	term, last   int          // the request's term, and its last entry or -1
	previous     int          // the request's prevLogIndex, in a handler
	hints        table[*Site] // by the hash of a field's name, the latest assignment of a conflict hint
	latency      time.Duration
	seen         bool // a critical section has ended since the reply
}

// messageField describes how a field of a message is recorded.
type messageField struct {
	name     interface{}
	position int
	isIndex  bool
	number   int // The latest value. Events point here, because boxing it would allocate.
}

// labMu guards these.
var (
	messageFields table[[]messageField] // by message type
	fieldBuffer   = make([]interface{}, 0, 32)
)

func eventField(name string, t reflect.Type) string {
	name = strings.ReplaceAll(strings.ToLower(strings.ReplaceAll(name, "_", "")), "idx", "index")
	switch {
	case t.Kind() == reflect.Bool && (strings.Contains(name, "grant") || name == "vote" || strings.HasSuffix(name, "voted")):
		return "granted"
	case t.Kind() == reflect.Bool && (strings.Contains(name, "succ") || name == "ok" || name == "accepted"):
		return "success"
	case t.Kind() == reflect.Slice && t.Elem().Kind() != reflect.Uint8 && (strings.Contains(name, "entr") || strings.Contains(name, "log")):
		return "count"
	case t.Kind() < reflect.Int || t.Kind() > reflect.Uint64:
		return ""
	}
	name = strings.TrimPrefix(strings.TrimPrefix(name, "candidate"), "leader")
	if name == "logterm" {
		return "" // It is the term of an entry, not of the sender.
	}
	switch strings.ReplaceAll(name, "log", "") {
	case "term", "termid", "currentterm", "curterm", "currterm", "followerterm", "replyterm":
		return "msg_term"
	case "previndex", "preindex", "previousindex", "pervindex":
		return "prev_index"
	case "prevterm", "preterm", "previousterm", "pervterm":
		return "prev_term"
	case "commit", "commitindex", "committed", "committedindex", "commitedindex":
		return "leader_commit"
	case "lastindex", "lastincludedindex", "lastincludeindex", "snapshotindex", "lastsnapshotindex":
		return "last_index"
	case "lastterm", "lastincludedterm", "lastincludeterm", "snapshotterm", "lastsnapshotterm":
		return "last_term"
	}
	return ""
}

// content appends the fields of a message: Raft's under their event names, and other scalars under their own.
func (call *RPC) content(fields []interface{}, message reflect.Value) []interface{} {
	if message = indirect(message); message.Kind() != reflect.Struct {
		return fields
	}
	key := addressKey(dataWord(message.Type()))
	known := messageFields.get(key)
	if known == nil {
		known = call.describe(message.Type())
		messageFields.put(key, known)
	}
	for i := range known {
		field := &known[i]
		var value interface{} = &field.number
		switch v := message.Field(field.position); {
		case field.isIndex && unverified&PartLog != 0:
			continue
		case v.CanInt() && field.isIndex:
			if field.number = int(v.Int()) + layout.count(zeroBased); field.name == "leader_commit" {
				field.number -= layout.count(exclusiveCommit)
			} else if layout&oneBasedSnapshots != 0 && strings.Contains(call.method, "Snap") {
				field.number--
			}
		case v.CanInt():
			field.number = int(v.Int())
		case v.CanUint():
			field.number = int(v.Uint())
		case v.Kind() == reflect.Bool:
			value = v.Bool()
		case v.Kind() == reflect.String && v.Len() <= 64 && !isRedacted(v):
			value = v.String()
		case field.name == "count":
			field.number = v.Len()
		default:
			continue
		}
		fields = push(push(fields, field.name), value)
	}
	return fields
}

func (call *RPC) describe(message reflect.Type) (fields []messageField) {
	hasEntries := false
	for i := 0; i < message.NumField(); i++ {
		hasEntries = hasEntries || eventField(message.Field(i).Name, message.Field(i).Type) == "count"
	}
	for i := 0; i < message.NumField(); i++ {
		if field := message.Field(i); field.IsExported() {
			name := eventField(field.Name, field.Type)
			for _, earlier := range fields {
				if earlier.name == name {
					name = ""
				}
			}
			// Beside entries, LastLogIndex can mean the entry before them as well as the end of the log.
			isAmbiguous := hasEntries && strings.HasPrefix(name, "last_") && !call.isVote() && !strings.Contains(call.method, "Snap")
			if name == "" || !call.isRaft || isAmbiguous {
				name = field.Name
			}
			fields = push(fields, messageField{name: name, position: i, isIndex: name == "prev_index" || name == "last_index" || name == "leader_commit"})
		}
	}
	return fields
}

func intField(fields []interface{}, name string) (int, bool) {
	for i := 0; i < len(fields); i += 2 {
		if n, ok := fields[i+1].(*int); ok && fields[i] == name {
			return *n, true
		}
	}
	return 0, false
}

// lastOfRequest returns the index at which the entries of an AppendEntries request end, and -1 for another request.
func lastOfRequest(fields []interface{}) int {
	previous, replicates := intField(fields, "prev_index")
	if !replicates {
		return -1
	}
	count, _ := intField(fields, "count")
	return previous + count
}

// fields returns the fields of an event, which are valid until the next call.
func (call *RPC) fields(direction interface{}, message reflect.Value) []interface{} {
	fields := append(fieldBuffer, "rpc", &call.id, "method", &call.method)
	if call.other >= 0 {
		fields = append(fields, direction, &call.other)
	}
	fields = call.withVerdict(call.content(fields, message), message)
	return withConstants(fields, message, 0)
}

func (call *RPC) isVote() bool {
	return strings.Contains(call.method, "Vote") || strings.Contains(call.method, "vote") || strings.Contains(call.method, "Elect")
}

// CallFrom gives the line of the goroutine's next RPC.
func CallFrom(site *Site) { labTaskOf(Current()).callSite = decidedAt(site, RelayRequest) }

// CallRPC records a request.
func CallRPC(end interface{}, method string, args, reply interface{}) *RPC {
	flushState(Current(), false)
	g, net := lockNet()
	defer labMu.Unlock()
	t, p := labTaskOf(g), labPeerOf(g)
	call := &RPC{id: NextID(), method: method[strings.LastIndexByte(method, '.')+1:], other: -1, site: t.callSite}
	call.isRaft, call.reply = p != nil && strings.HasPrefix(method, "Raft."), reflect.ValueOf(reply)
	if daemonTest != "" {
		call.id += uint64(os.Getpid()) * 1e9
	}
	if call.isRaft {
		for i, address := range p.ends {
			if address == reflect.ValueOf(end).Pointer() {
				call.other = i
			}
		}
	} else if s := net.target(reflect.ValueOf(end)); s != nil && net.cluster(s.group) == g.Scope.Cluster {
		call.other = s.id
	}
	fields := call.fields("to", reflect.ValueOf(args))
	// No peer can send a snapshot that is newer than its own.
	if index, _ := intField(fields, "last_index"); call.isRaft && layout&(zeroBased|oneBasedSnapshots) == zeroBased &&
		index == p.base+1 && strings.Contains(method, "Snap") {
		layout |= oneBasedSnapshots
		fields = call.fields("to", reflect.ValueOf(args))
	}
	if call.isRaft {
		p.verifyRequest(g, call, fields)
	}
	t.calling, t.reply = call, nil
	g.Emit(call.site, "rpc.send", fields...)
	if p == nil {
		net.clientCalls++
	}
	if isSimulated && (t.inClerk || p == nil) {
		net.countRequest(g, call, net.target(reflect.ValueOf(end)))
	}
	call.latency = net.latency(g.isTestOrMain())
	return call
}

// TagRequest appends the tag of the current call to its encoded arguments.
func TagRequest(payload []byte) []byte {
	g, from := Current(), 0
	call := labTaskOf(g).calling
	if call == nil {
		return payload // A modified labrpc encodes it in another goroutine.
	}
	if call.isRaft {
		from = labPeerOf(g).server.id + 1
	}
	defer call.travel()
	return appendTag(payload, call.id, byte(from), byte(layout))
}

func appendTag(payload []byte, id uint64, sender, layout byte) []byte {
	return append(append(binary.LittleEndian.AppendUint64(payload, id), sender, layout), tagMagic...)
}

func requestTag(payload []byte) []byte {
	if len(payload) < tagSize || string(payload[len(payload)-len(tagMagic):]) != tagMagic {
		return nil
	}
	return payload[len(payload)-tagSize:]
}

// NetForward passes the log layout that one process has learned to those that the tester starts later.
func NetForward(_ string, payload []byte) {
	_, net := lockNet()
	defer labMu.Unlock()
	if tag := requestTag(payload); tag != nil && logLayout(tag[9])&^net.layout != 0 {
		net.layout |= logLayout(tag[9])
		os.Setenv(labEnv+"LAYOUT", strconv.Itoa(int(net.layout)))
	}
}

// DecodesReply precedes the write to the caller's reply. A caller that has timed out must not see a late one early.
func DecodesReply() { labTaskOf(Current()).calling.awaitReply() }

func (call *RPC) awaitReply() {
	if onLeg != nil && call != nil && !call.hasArrived {
		call.hasArrived = true
		onLeg(replyTravels, call)
	}
}

// Return records the fate of a call.
func (call *RPC) Return(ok *bool) {
	if *ok {
		call.awaitReply()
	}
	g, net := lockNet()
	defer labMu.Unlock()
	if labPeerOf(g) == nil {
		net.clientCalls--
	}
	outcome, reply := interface{}("dropped"), reflect.Value{}
	if *ok {
		outcome, reply = "ok", call.reply
		t := labTaskOf(g)
		t.reply, t.replyWasPassed, t.heldAtReply = call, false, g.Held()
	}
	g.Emit(call.site, "rpc.return", push(push(call.fields("from", reply), "outcome"), outcome)...)
	// The task keeps the call, and a memory test must not count its reply.
	call.reply = reflect.Value{}
}

func replyOf(g *G) *RPC {
	if t, ok := g.Lab.(*labTask); ok {
		return t.reply
	}
	return nil
}

// takeReply gives a goroutine the reply that came through a channel. It holds until the next receive or `go`.
func takeReply(g *G, reply *RPC) {
	if t, ok := g.Lab.(*labTask); reply != nil || ok && t.replyWasPassed {
		t = labTaskOf(g)
		t.reply, t.replyWasPassed, t.heldAtReply = reply, reply != nil, g.Held()
	}
}

var handlerSites table[*Site]

// DeclareHandler gives the line of a handler. It runs during package initialization.
func DeclareHandler(site *Site, receiver, method string) {
	handlerSites.put(hashString(receiver)+hashString(method), site)
}

// HandleRPC records the start of a handler, and returns its receiver, arguments and reply unchanged.
func HandleRPC(method string, payload []byte, in []reflect.Value) []reflect.Value {
	tag := requestTag(payload)
	if tag == nil || len(in) != 3 {
		return in
	}
	if tag[8] == controlSender {
		call := &ControlCall{binary.LittleEndian.Uint64(tag), method}
		labTaskOf(Current()).control = call
		call.request("msg.recv")
		return in
	}
	site := handlerSites.get(hashString(in[0].Type().String()) + hashString(method))
	if onLeg != nil {
		defer onLeg(handlerBegins, nil)
	}
	defer site.pause(atHandler, operation{})
	g, net := lockNet()
	defer labMu.Unlock()
	call := &RPC{id: binary.LittleEndian.Uint64(tag), method: method, other: int(tag[8]) - 1, isRaft: tag[8] > 0, reply: in[2]}
	call.visit = visit(g, net.receiver(in[0]), nil)
	t, fields := labTaskOf(g), call.fields("from", in[1])
	if t.handling = call; strings.Contains(method, "Snap") {
		t.snapshot, _ = intField(fields, "last_index")
		call.snapshotTerm, _ = intField(fields, "last_term")
	}
	call.site = site
	call.term, _ = intField(fields, "msg_term")
	call.previous, _ = intField(fields, "prev_index")
	call.last = lastOfRequest(fields)
	g.Emit(call.site, "rpc.recv", fields...)
	if p := labPeerOf(g); p != nil {
		p.openRequests = push(p.openRequests, call)
		p.expectSnapshot(t.snapshot)
		p.inferReceiver(g, call)
	}
	return in
}

// ReplyRPC records the end of a handler.
func ReplyRPC() {
	g := Current()
	t := labTaskOf(g)
	if call := t.handling; call != nil {
		flushState(g, true)
		site := call.replySite()
		labMu.Lock()
		fields := call.fields("to", call.reply)
		if p := labPeerOf(g); p != nil {
			p.openRequests = without(p.openRequests, call)
		}
		call.checkHints(g, fields)
		g.Emit(site, "rpc.reply", fields...)
		labMu.Unlock()
		t.handling = nil
		if onLeg != nil {
			onLeg(handlerEnds, nil)
		}
		call.visit.Leave()
	} else if t.control != nil {
		t.control.reply("msg.send")
		t.control = nil
	}
}

// ClerkOp is a client's operation; nil if it is not recorded.
type ClerkOp struct{ site *Site }

// CallClerk records the start of a get, put or append. Each goroutine is one client.
func CallClerk(site *Site, op, key string, value ...string) *ClerkOp {
	paceClient()
	g, net := lockNet()
	defer labMu.Unlock()
	t := labTaskOf(g)
	if t.inClerk || net.hasLongValues || inDaemon(g) {
		return nil
	}
	if net.number > 1 {
		key += " (network " + strconv.Itoa(net.number) + ")"
	}
	fields := []interface{}{"client", g.ID, "model", "kv", "op", op, "key", key}
	if len(value) > 0 {
		if !net.accepts(site, value[0]) {
			return nil
		}
		fields = append(fields, "args", value[0])
	}
	t.inClerk = true
	net.retries.reset()
	g.Emit(site, "op.call", fields...)
	return &ClerkOp{site}
}

func (net *labNet) accepts(site *Site, value string) bool {
	if len(value) > maxText && !net.hasLongValues {
		net.hasLongValues = true
		Gap(site, "later client operations of this test are not checked: a value exceeds "+strconv.Itoa(maxText)+" bytes")
	}
	return !net.hasLongValues
}

// Return records the result of an operation. Either pointer may be nil.
func (op *ClerkOp) Return(value *string, status interface{}) {
	// An operation that panics has no result, and may yet take effect.
	if op == nil || panicSite() != nil {
		return
	}
	g, net := lockNet()
	defer labMu.Unlock()
	labTaskOf(g).inClerk = false
	net.retries.reset()
	outcome := "unknown"
	switch err := labName(reflect.ValueOf(status)); {
	case status == nil || err == "OK" || err == "ErrNoKey" && value != nil:
		outcome = "ok"
	case err == "ErrVersion" || err == "ErrNoKey":
		outcome = "fail"
	}
	fields := []interface{}{"client", g.ID, "outcome", outcome}
	if value != nil && outcome == "ok" && net.accepts(op.site, *value) {
		fields = append(fields, "result", *value)
	}
	g.Emit(op.site, "op.return", fields...)
}
