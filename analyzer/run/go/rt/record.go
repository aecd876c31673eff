// Writes events to the trace.
//
// To keep events small, what they have in common is written once and referred to by number. A shape holds an event's
// kind, source line and field names. A context holds the test and the peer that it belongs to.

package rt

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"unsafe"
)

// Tags of definitions, control records and field encodings.
const (
	defineShape   = 2
	defineContext = 3
	defineMeta    = 4

	controlContext = 1
	controlTask    = 3
	firstShape     = 4

	fieldConstant = 0
	fieldUnsigned = 1
	fieldAny      = 7
)

// recorder writes all events of the process. Its lock also guards all tasks and objects.
type recorder struct {
	hiddenMutex
	file                traceFile
	open                bool
	events, definitions chunk
	shapes, contexts    uint32
	ids, idBase         uint64
	last                stamp
	sites               table[*Site]
	lasting             []string // In a batch: the definitions that each later trace needs too.
}

// stamp is everything about an event but its values.
type stamp struct {
	ts, task, term uint64
	context, shape uint32
}

// parentEnv passes the id of a traced process to its descendants.
const parentEnv = "PEERSCOPE_PARENT"

// idsPerPart separates the ids of messages in a suite whose tests run in several processes.
const idsPerPart = 100_000_000

var rec = newRecorder(os.Getenv("PEERSCOPE_TRACE"))

func newRecorder(pattern string) *recorder {
	r := &recorder{}
	nameRecorder()
	selectTests()
	if pattern == "" {
		return r
	}
	path := tracePath(pattern)
	run := os.Getenv("PEERSCOPE_RUN")
	if err := r.file.create(path, run); err != nil {
		fmt.Fprintf(os.Stderr, "peerscope: cannot record to %s: %v\n", path, err)
		// The go command hides the output of tests that pass.
		os.WriteFile(path+".error", []byte(err.Error()), 0o600)
		return r
	}
	r.file.limit = sizeLimit(len(r.file.mapped))
	r.open = true
	r.meta("program", filepath.Base(os.Args[0]))
	r.meta("language", "go")
	r.meta("marks_values", true) // See notRead.
	if isSimulated {
		r.meta("simulated", true)
		r.meta("platform", runtime.GOOS+"/"+runtime.GOARCH)
		r.meta("seed", os.Getenv("PEERSCOPE_SEED"))
		if part, _ := strconv.Atoi(os.Getenv("PEERSCOPE_PART")); part > 0 {
			r.meta("part", part)
			r.idBase = uint64(part-1) * idsPerPart
		}
	} else {
		r.meta("monotonic_start", r.file.started)
	}
	if isLean {
		r.meta("lean_run", true)
	}
	if run != "" {
		r.meta("run", run)
	}
	if directory, err := os.Getwd(); err == nil {
		r.meta("directory", directory)
	}
	if parent, err := strconv.Atoi(os.Getenv(parentEnv)); err == nil {
		r.meta("parent", parent)
	}
	if os.Getenv(labEnv+"TEST") != "" {
		r.meta("daemon", true)
	}
	os.Setenv(parentEnv, strconv.Itoa(os.Getpid()))
	return r
}

// Enabled reports whether this process has a trace file.
func Enabled() bool { return rec.file.mapped != nil }

func now() uint64 { return uint64(nanotime() - rec.file.started) }

// NextID returns a number that is unique in the process, and among the parts of a simulated suite.
func NextID() uint64 {
	rec.Lock()
	defer rec.Unlock()
	return rec.idBase + rec.nextID()
}

func (r *recorder) nextID() uint64 {
	r.ids++
	return r.ids
}

// beginDefinition returns an encoder for a definition's body. If the file is full, nothing fits in it.
func (r *recorder) beginDefinition(tag byte) encoder {
	if r.file.isFull() {
		return encoder{n: 1}
	}
	if len(r.definitions.free()) < maxDefinition && !r.file.extend(&r.definitions) {
		r.file.renew(&r.definitions, definitionChunk, r.last.ts)
	}
	e := encoder{r.definitions.free(), 8}
	e.byte(tag)
	return e
}

// endDefinition reports whether the definition is in the file. No event may refer to one that is not.
func (r *recorder) endDefinition(e encoder) bool {
	if !e.fits() {
		return false
	}
	littleEndian.PutUint32(e.bytes, uint32(e.n-8))
	littleEndian.PutUint32(e.bytes[4:], checksum(e.bytes[8:e.n], nil))
	r.definitions.commit(e.n)
	if body := e.bytes[8:e.n]; isInBatch && body[0] != defineContext {
		r.lasting = push(r.lasting, string(body))
	}
	return true
}

func (r *recorder) meta(key string, value interface{}) {
	defer r.file.restore(r.file.raise(stateEvent))
	e := r.beginDefinition(defineMeta)
	e.text(key)
	e.value(value)
	r.endDefinition(e)
}

// Site is a place in the source. Name describes the object or goroutine that is used there.
type Site struct {
	key       uint64
	shapes    []eventShape
	inline    [2]eventShape // The initial storage of shapes.
	stackSize uintptr       // The final stack size of the latest goroutine that started here.
	handoff   bool          // See Handoff.
	via       []string      // The lines in the setters and wrappers that this one called, outermost first.
	class     string        // See LockAt.
	Src, Name string
}

var (
	unknownSite Site
	siteCache   [1 << 11]*Site
	spareSites  []Site // Allocated together: in a program that mostly sleeps, cache misses are the main cost.
)

// At returns the site whose hash is key. Sites are not variables of the instrumented package,
// because depending on them would change the order in which its own variables are initialized.
func At(key uint64, src, name string) *Site { return LockAt(key, src, name, "") }

// LockAt is At for a call on a mutex. The class names its field or variable, and is recorded if this is its first use.
func LockAt(key uint64, src, name, class string) *Site {
	cached := &siteCache[key%uint64(len(siteCache))]
	if site := *cached; site != nil && site.key == key {
		return site
	}
	rec.Lock()
	defer rec.Unlock()
	site := rec.sites.get(key)
	*cached = site // Only a site from an earlier critical section is safe to read without the lock.
	if site == nil {
		if len(spareSites) == 0 {
			spareSites = make([]Site, 256)
		}
		site, spareSites = &spareSites[0], spareSites[1:]
		site.key, site.shapes, site.Src, site.Name = key, site.inline[:0], src, name
		site.class = class
		rec.sites.put(key, site)
	}
	return site
}

// kind is an event kind with its variable and constant fields.
type kind struct {
	name      string
	keys      []string
	constants Fields
	named     bool // It has the site's name as a constant.
	isOmitted bool // This run is lean, and leaves it out.
}

func newKind(name string, keys ...string) *kind {
	return &kind{name: name, keys: keys, isOmitted: isOmittedKind(name)}
}

func (k kind) with(constants ...interface{}) *kind {
	k.constants = constants
	return &k
}

func (k kind) withName() *kind {
	k.named = true
	return &k
}

type eventShape struct {
	key uint64 // The address of a static kind plus its absent fields, or the hash of a name and its keys.
	id  uint32
}

func (e *encoder) constant(key string, value interface{}) {
	e.text(key)
	e.byte(fieldConstant)
	e.value(value)
}

// shape returns the id of a shape, or 0 if it is not defined yet.
func (s *Site) shape(key uint64) uint32 {
	for _, shape := range s.shapes {
		if shape.key == key {
			return shape.id
		}
	}
	return 0
}

// define adds a shape whose variable fields have this encoding. Bit i of absent omits the i-th of them.
// It returns 0 if the trace does not take it.
func (s *Site) define(key uint64, k *kind, encoding byte, absent uint64) uint32 {
	if !rec.open || rec.file.isFull() {
		return 0
	}
	id := firstShape + rec.shapes
	e := rec.beginDefinition(defineShape)
	e.varint(uint64(id))
	e.text(k.name)
	for i, key := range k.keys {
		if absent>>i&1 == 0 {
			e.text(key)
			e.byte(encoding)
		}
	}
	for i := 0; i < len(k.constants); i += 2 {
		e.constant(k.constants[i].(string), k.constants[i+1])
	}
	if k.named && s.Name != "" {
		e.constant("name", s.Name)
	}
	if k.named && s.class != "" {
		e.constant("class", s.class)
	}
	if s.Src != "" {
		e.constant("src", s.Src)
	}
	if s.via != nil {
		e.constant("via", s.via)
	}
	if !rec.endDefinition(e) {
		return 0
	}
	rec.shapes++
	s.shapes = push(s.shapes, eventShape{key, id})
	return id
}

// constantKey identifies a string in the program's read-only data without reading it.
func constantKey(text string) uint64 {
	return addressKey(unsafe.Pointer(unsafe.StringData(text))) ^ uint64(len(text))<<48
}

func (s *Site) shapeFor(name string, pairs []interface{}) uint32 {
	key := constantKey(name)
	for i := 0; i+1 < len(pairs); i += 2 {
		key = (key^key>>32)*0x9e3779b97f4a7c15 + constantKey(pairs[i].(string))
	}
	if id := s.shape(key); id != 0 {
		return id
	}
	k := newKind(name)
	for i := 0; i+1 < len(pairs); i += 2 {
		k.keys = push(k.keys, privateCopy(pairs[i].(string)))
	}
	return s.define(key, k, fieldAny, 0)
}

// Scope is the test and the peer incarnation that events belong to.
type Scope struct {
	Test          string
	Cluster, Peer interface{}
	Inc           int
	Lab           interface{}
	term          uint64 // The term plus one; 0 if unknown.
	id            uint32
	latestEvent   uint64 // Numbered from 1.
	isListener    bool   // The peer is only known as the address that it listens on.
}

// NewScope returns a scope whose term is unknown. An empty test and a nil cluster or peer are unknown too.
func NewScope(test string, cluster, peer interface{}, inc int) *Scope {
	return &Scope{Test: test, Cluster: cluster, Peer: peer, Inc: inc}
}

// SetTerm sets the term of the scope's later events. A negative term is unknown.
func (s *Scope) SetTerm(term int64) {
	if term < 0 {
		term = -1
	}
	s.term = uint64(term + 1)
}

func (s *Scope) restoreTerm(stored uint64) { s.term = stored }

// context returns the scope's id in the trace, or 0 if the trace does not take its definition.
func (s *Scope) context() uint32 {
	if s.id == 0 {
		id := rec.contexts + 1
		var test, inc interface{}
		if s.Test != "" {
			test = s.Test
		}
		if s.Peer != nil {
			inc = s.Inc
		}
		e := rec.beginDefinition(defineContext)
		e.varint(uint64(id))
		for _, value := range [...]interface{}{test, s.Cluster, s.Peer, inc, nil} {
			e.value(value)
		}
		if rec.endDefinition(e) {
			rec.contexts = id
			s.id = id
		}
	}
	return s.id
}

// writtenEvents is the position in the trace. Unlike eventCount, it includes the notes of a search.
var writtenEvents uint64

// countEvent notes that g has had an event, which ends its waits.
func (g *G) countEvent() {
	if g.selection != nil && g.descriptor == getg() {
		g.selection.recordPanic()
	}
	g.waits, g.joining, g.wakeAt = g.waits[:0], nil, 0
	eventCount++
	writtenEvents++
	g.Scope.latestEvent = writtenEvents
	g.markChanged()
}

// write appends an event whose values are numbers, followed by the values of pairs.
func (g *G) write(shape uint32, numbers []uint64, pairs []interface{}) stamp {
	g.countEvent()
	if !rec.open {
		return stamp{}
	}
	scope := g.Scope
	s := stamp{now(), g.ID, scope.term, scope.context(), shape}
	isDefined := s.shape != 0 && s.context != 0
	for isDefined && !rec.file.isFull() {
		e := encoder{bytes: rec.events.free()}
		// Only a context record can clear the task, for an event that has none.
		switched := s.context != rec.last.context || s.term != rec.last.term || s.task == 0
		if switched {
			e.tagged(controlContext, uint64(s.context))
			e.varint(s.term)
		}
		if s.task != 0 && (switched || s.task != rec.last.task) {
			e.tagged(controlTask, s.task)
		}
		e.varint(uint64(s.shape))
		e.varint(s.ts - rec.last.ts)
		e.numbers(numbers)
		for i := 1; i < len(pairs); i += 2 {
			e.value(pairs[i])
		}
		if e.fits() {
			rec.events.commit(e.n)
			rec.last, g.last = s, s
			return s
		}
		if rec.file.extend(&rec.events) {
			continue
		}
		if e.n > chunkSize-2*chunkHead {
			break
		}
		rec.file.renew(&rec.events, eventChunk, s.ts)
		rec.last = stamp{ts: s.ts}
	}
	rec.file.countLost()
	return stamp{}
}

// numbers encodes ids, sequence numbers and durations. Zero means absent: the shape has no such field.
func (e *encoder) numbers(numbers []uint64) {
	for _, n := range numbers {
		if n != 0 {
			e.varint(n)
		}
	}
}

// record is the allocation-free form of emit, for at most three numbers.
func (g *G) record(site *Site, k *kind, numbers ...uint64) pin {
	if k.isOmitted {
		g.countEvent()
		g.omittedAt = site
		return pin{stamp: stamp{ts: now()}}
	}
	var absent uint64
	for i, n := range numbers {
		if n == 0 {
			absent |= 1 << i
		}
	}
	key := addressKey(unsafe.Pointer(k)) + absent // A kind is larger than 8 bytes, so keys stay distinct.
	shape := site.shape(key)
	if shape == 0 {
		shape = site.define(key, k, fieldUnsigned, absent)
	}
	p := pin{stamp: g.write(shape, numbers, nil), count: len(numbers)}
	for i, n := range numbers {
		p.numbers[i] = n
	}
	return p
}

// recordWait records the start of a wait, which the task's next event ends.
func (g *G) recordWait(site *Site, k *kind, numbers ...uint64) {
	p := g.record(site, k, numbers...)
	g.waits = push(g.waits, p)
}

// emit is Emit for callers that hold the recorder's lock.
func (g *G) emit(site *Site, name string, pairs ...interface{}) {
	// A task's usual end does not get here. The one that does is a panic, which a lean run must show too.
	if isLean && isOmittedKind(name) && name != "task.end" {
		g.countEvent()
		return
	}
	if site == nil {
		site = &unknownSite
	}
	before := rec.file.urgency
	if describesPeer(name) {
		rec.file.raise(stateEvent)
	}
	g.write(site.shapeFor(name, pairs), nil, pairs)
	rec.file.restore(before)
	if name == "log" {
		latestLog = eventCount
	}
}

// emitUrgent is like emit, for an event that a full trace still takes.
func (g *G) emitUrgent(u urgency, site *Site, name string, pairs ...interface{}) {
	defer rec.file.restore(rec.file.raise(u))
	g.emit(site, name, pairs...)
}

// latestLog is the eventCount just after the latest log line.
var latestLog int

// Emit records an event with alternating field names and values. The site may be nil.
// All names must be constants or the names of struct fields, because they are compared by address.
func (g *G) Emit(site *Site, name string, pairs ...interface{}) {
	rec.Lock()
	g.emit(site, name, pairs...)
	rec.Unlock()
}

// Gap records that a part of the program is not covered.
func Gap(site *Site, text string) {
	Current().Emit(site, "log", "msg", text, "topic", "coverage", "level", "warn")
}

// GapOfKind records a gap that the analyzer decides by. detect/src/recorded.rs has the kinds.
func GapOfKind(site *Site, kind, text string) {
	Current().Emit(site, "log", "msg", text, "topic", "coverage", "level", "warn", "gap", kind)
}

// Unchecked records a gap that leaves a whole part of what the user has asked for unchecked, such as a kind of fault.
func Unchecked(site *Site, asked, text string) {
	Current().Emit(site, "log", "msg", text, "topic", "coverage", "level", "warn", "asked", asked)
}
