// Records what a service built on Raft, such as a key/value server, does with each command: submitting it, receiving it
// committed, changing state and taking snapshots. Each step is a `log` event whose field `service` names it.

package rt

import (
	"io"
	"reflect"
	"unsafe"
)

func serviceStep(name, template string) *kind {
	return newKind("log", "args").with("service", name, "msg", template, "topic", "service", "level", "debug")
}

var (
	stepCall     = serviceStep("call", "calls {op}")
	stepReturn   = serviceStep("return", "the call returns")
	stepBoot     = serviceStep("boot", "the service starts its Raft")
	stepStart    = serviceStep("start", "submits {command} as entry {index}")
	stepTake     = serviceStep("take", "the service takes entry {index}")
	stepWrite    = serviceStep("write", "writes {field}")
	stepRange    = serviceStep("range", "iterates over the map {map}")
	stepEnter    = serviceStep("enter", "calls {function}")
	stepLocal    = serviceStep("local", "writes {field} outside the apply path")
	stepSnapshot = serviceStep("snapshot", "the service takes a snapshot at index {index}")
	stepEncode   = serviceStep("encode", "encodes {sizes}")
	stepInstall  = serviceStep("install", "the service receives a snapshot at index {index}")
	stepDecode   = serviceStep("decode", "decodes {target}")
	stepRestore  = serviceStep("restore", "restores {fields}")
)

// maxWrites bounds the writes that are recorded for one entry, such as a shard's migration.
const maxWrites = 64

// serviceTask is what a goroutine is doing for the service of one incarnation.
type serviceTask struct {
	peer                  *labPeer
	index                 int // of the entry or snapshot that it took last
	isEntry               bool
	mayRestore, restoring bool
	writes                int
	seen                  []seenStep // the functions, loops and restoring writes that were recorded for this message
	write                 ServiceWrite
	startSite, encodeSite *Site
	command               interface{}
	sizes                 Fields
	encodeError           interface{}
}

// serviceOf returns nil for a goroutine that belongs to no peer.
func serviceOf(g *G) *serviceTask {
	p := labPeerOf(g)
	if p == nil {
		return nil
	}
	t := labTaskOf(g)
	if t.service == nil || t.service.peer != p {
		t.service = &serviceTask{peer: p}
	}
	return t.service
}

func (g *G) step(site *Site, k *kind, args ...interface{}) {
	rec.Lock()
	defer rec.Unlock()
	key := addressKey(unsafe.Pointer(k))
	shape := site.shape(key)
	if shape == 0 {
		shape = site.define(key, k, fieldAny, 0)
	}
	g.write(shape, nil, []interface{}{"args", Fields(args)})
}

// seenStep has a subject, because one line can decode or assign several fields.
type seenStep struct {
	site    *Site
	subject string
}

func (s *serviceTask) isFirstAt(site *Site, subject string) bool {
	step := seenStep{site, subject}
	for _, seen := range s.seen {
		if seen == step {
			return false
		}
	}
	s.seen = push(s.seen, step)
	return true
}

// ControllerOp is a call of the shard controller's clerk.
type ControllerOp struct{ site *Site }

// CallController records the start of a join, leave or move.
func CallController(site *Site, op string) ControllerOp {
	Current().step(site, stepCall, "op", op)
	return ControllerOp{site}
}

// Return records the end of the call.
func (op ControllerOp) Return() { Current().step(op.site, stepReturn) }

// ServiceBoots precedes the call of raft.Make.
func ServiceBoots(site *Site) {
	if g := Current(); serviceOf(g) != nil {
		g.step(site, stepBoot)
	}
}

// ServiceStarts wraps the argument of Raft's Start.
func ServiceStarts(site *Site, command interface{}) interface{} {
	if s := serviceOf(Current()); s != nil {
		s.startSite, s.command = site, command
	}
	return command
}

// ServiceStarted wraps the results of Raft's Start.
func ServiceStarted(index, term int, isLeader bool) (int, int, bool) {
	g := Current()
	if s := serviceOf(g); s != nil && s.startSite != nil && isLeader {
		g.step(s.startSite, stepStart, "index", index, "digest", commandDigest(s.command), "command", commandFields(s.command))
	}
	return index, term, isLeader
}

// ServiceTakes wraps an ApplyMsg whose field the service reads. The goroutine's later writes belong to that message.
func ServiceTakes[T any](site *Site, message T) T {
	g := Current()
	if s := serviceOf(g); s != nil && labTaskOf(g).handling == nil {
		s.take(g, site, indirect(reflect.ValueOf(message)))
	}
	return message
}

func (s *serviceTask) take(g *G, site *Site, message reflect.Value) {
	if message.Kind() != reflect.Struct {
		return
	}
	index, isEntry := validIndex(message, "Command")
	if !isEntry {
		index, _ = validIndex(message, "Snapshot")
	}
	if index == s.index && isEntry == s.isEntry {
		return
	}
	s.index, s.isEntry, s.mayRestore, s.restoring, s.writes, s.seen = index, isEntry, !isEntry, false, 0, s.seen[:0]
	if command := message.FieldByName("Command"); isEntry && command.IsValid() {
		g.step(site, stepTake, "index", index, "digest", commandDigest(command.Interface()))
	} else if index > 0 {
		g.step(site, stepInstall, "index", index)
	}
}

// ServiceWrite is a write to the service's state by the entry that is being applied.
type ServiceWrite struct {
	site          *Site
	field, covers string
}

// ServiceWrites follows an assignment. It returns nil if the key and the value are not needed. Covers lists the fields
// that the assignment replaces; it is empty for a map that is not known to be a field.
func ServiceWrites(site *Site, field, covers string) *ServiceWrite {
	g := Current()
	switch s := serviceOf(g); {
	case s == nil:
	case s.restoring && (covers == "" || !s.isFirstAt(site, covers)):
	case s.restoring || s.isEntry && s.writes < maxWrites:
		s.writes++
		s.write = ServiceWrite{site, field, covers}
		return &s.write
	case !s.isEntry && !s.mayRestore && covers != "" && labTaskOf(g).booted != s.peer && isFirstLocalWrite(site):
		g.step(site, stepLocal, "field", field)
	}
	return nil
}

var localWrites table[bool]

func isFirstLocalWrite(site *Site) bool {
	labMu.Lock()
	defer labMu.Unlock()
	known := localWrites.get(site.key)
	localWrites.put(site.key, true)
	return !known
}

// Record records the write. How is "set", "push", "reset" or "delete".
func (w *ServiceWrite) Record(how string, key, value interface{}) {
	g := Current()
	if serviceOf(g).restoring {
		g.step(w.site, stepRestore, "fields", w.covers, "how", how)
		if how == "reset" {
			serviceOf(g).seen = nil // The same lines may restore the field again.
		}
		return
	}
	args := append(make([]interface{}, 0, 12), "field", w.field)
	if how != "set" {
		args = append(args, "how", how)
	}
	if w.covers == "" {
		args = append(args, "alias", true)
	}
	if key != nil {
		args = append(args, "key", summary(reflect.ValueOf(key)))
	}
	v := reflect.ValueOf(value)
	if how == "push" && v.Kind() == reflect.Slice && v.Len() > 0 {
		v = v.Index(v.Len() - 1)
	}
	if v.IsValid() {
		args = append(args, "value", stateValue(v))
	}
	g.step(w.site, stepWrite, args...)
}

// ServiceEnters starts a function that uses a command or the state.
func ServiceEnters(site *Site, name string) {
	g := Current()
	if s := serviceOf(g); s != nil && s.isEntry && s.isFirstAt(site, name) {
		g.step(site, stepEnter, "function", name)
	}
}

// ServiceRanges precedes a loop over a map, whose order differs between replicas.
func ServiceRanges(site *Site, name string) {
	g := Current()
	if s := serviceOf(g); s != nil && s.isEntry && s.isFirstAt(site, name) {
		g.step(site, stepRange, "map", name)
	}
}

// ServiceEncodes wraps the argument of Encode, which is about to read the same memory.
func ServiceEncodes(name string, value interface{}) interface{} {
	if s := serviceOf(Current()); s != nil {
		s.sizes = withSizes(s.sizes, name, reflect.ValueOf(value))
	}
	return value
}

// ServiceEncoded wraps the result of Encode.
func ServiceEncoded(site *Site, err error) error {
	if s := serviceOf(Current()); s != nil && s.encodeError == nil {
		if s.encodeSite = site; err != nil {
			s.encodeError = err.Error()
		}
	}
	return err
}

// ServiceSnapshots wraps the index that is passed to Raft's Snapshot. The data may be encoded before or after it.
func ServiceSnapshots(site *Site, index int) int {
	g := Current()
	if s := serviceOf(g); s != nil {
		g.step(site, stepSnapshot, "index", index)
	}
	return index
}

// ServiceSaves wraps the data that is passed to Raft's Snapshot.
func ServiceSaves(data []byte) []byte {
	g := Current()
	if s := serviceOf(g); s != nil && s.encodeSite != nil {
		g.step(s.encodeSite, stepEncode, "sizes", s.sizes, "bytes", len(data), "error", s.encodeError)
		s.encodeSite, s.sizes, s.encodeError = nil, nil, nil
	}
	return data
}

// ServiceLoads wraps the result of the Persister's ReadSnapshot.
func ServiceLoads(data []byte) []byte {
	if s := serviceOf(Current()); s != nil && len(data) > 0 && !s.isEntry {
		s.mayRestore = true
	}
	return data
}

// ServiceDecoded wraps the result of Decode. Covers is as in ServiceWrites.
func ServiceDecoded(site *Site, target, covers string, err error) error {
	g := Current()
	s := serviceOf(g)
	if s == nil || !s.mayRestore || err == io.EOF && !s.restoring {
		return err
	}
	if s.restoring = true; err != nil {
		g.step(site, stepDecode, "target", target, "error", err.Error())
	} else if s.isFirstAt(site, target) {
		g.step(site, stepDecode, "target", target, "fields", covers)
	}
	return err
}
