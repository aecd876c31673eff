// Counts the bytes that each Encode adds to what a lab's server saves. Nothing is recorded unless a test fails for size.
// Only simulated programs have these calls, so one goroutine runs at a time.

package rt

import (
	"bytes"
	"fmt"
	"reflect"
	"sort"
	"strconv"
	"strings"
	"unsafe"
)

// A field gets an event of its own if it is among the largest few, and has at least 1/minShare of the state or snapshot.
const maxLargeFields, minShare = 3, 10

// encodedField is what one line has encoded. The name of its site is the expression.
type encodedField struct {
	site  *Site
	bytes int
	at    uint64
	// Only in a replay with values.
	step  uint64
	parts *sizedPart
}

// encoding describes the contents of a buffer.
type encoding struct {
	fields []encodedField
	bytes  int
	digest uint64
}

// encoderTask is a goroutine's latest encoder.
type encoderTask struct {
	buffer *bytes.Buffer
	value  interface{}
	*encoding
}

// serverSizes has what a server has saved last, Raft's state and then the snapshot, and what it may save next.
type serverSizes struct {
	saved   [2]*encoding
	savedAt [2]*Site
	recent  [8]*encoding
	count   int
}

// digestOfEnds tells encodings apart at a cost that does not grow with them.
func digestOfEnds(data []byte) uint64 {
	const end = 128
	text := unsafe.String(unsafe.SliceData(data), len(data))
	if len(text) <= end {
		return hashString(text)
	}
	return mix(hashString(text[:end]), hashString(text[len(text)-end:]))
}

// EncodesTo wraps the argument of NewEncoder.
func EncodesTo(buffer *bytes.Buffer) *bytes.Buffer {
	g := Current()
	if p := labPeerOf(g); p != nil && buffer != nil {
		e, sizes := &encoding{fields: make([]encodedField, 0, 6), bytes: buffer.Len()}, &p.server.sizes
		labTaskOf(g).encoder = encoderTask{buffer: buffer, encoding: e}
		sizes.count++
		sizes.recent[sizes.count%len(sizes.recent)] = e
	}
	return buffer
}

// Encodes wraps the argument of Encode.
func Encodes[T any](value T) T {
	if values != nil && !raceEnabled {
		labTaskOf(Current()).encoder.value = value
	}
	return value
}

// Encoded wraps the result of Encode.
func Encoded(site *Site, err error) error {
	e := &labTaskOf(Current()).encoder
	if e.buffer == nil || e.buffer.Len() <= e.bytes {
		return err // It has written to another buffer.
	}
	field := encodedField{site: site, bytes: e.buffer.Len() - e.bytes, at: now()}
	e.bytes, e.digest = e.buffer.Len(), digestOfEnds(e.buffer.Bytes())
	for i := range e.fields {
		if e.fields[i].site == site {
			e.fields[i].bytes, e.fields[i].parts = e.fields[i].bytes+field.bytes, nil // It is in a loop.
			return err
		}
	}
	if f := topFrame(); f != nil {
		field.step = f.step
	}
	if e.value != nil && field.bytes >= minDividedBytes {
		field.parts = largestParts(reflect.ValueOf(e.value))
	}
	e.fields = push(e.fields, field)
	return err
}

// Saves wraps the data that is passed to the Persister.
func Saves(site *Site, isSnapshot bool, data []byte) []byte {
	g, slot := Current(), 0
	p := labPeerOf(g)
	if p == nil || p.stopped {
		return data
	} else if isSnapshot {
		slot = 1
	}
	labTaskOf(g).encoder = encoderTask{}
	digest := digestOfEnds(data)
	found := p.server.sizes.find(len(data), digest)
	// A snapshot can come from another server.
	for _, other := range p.server.net.servers {
		if found == nil && other.group == p.server.group {
			found = other.sizes.find(len(data), digest)
		}
	}
	if found == nil {
		found = &encoding{bytes: len(data), digest: digest}
	}
	p.server.sizes.saved[slot], p.server.sizes.savedAt[slot] = found, site
	return data
}

func (s *serverSizes) find(bytes int, digest uint64) *encoding {
	for age := 0; age < len(s.recent) && age < s.count; age++ {
		if e := s.recent[(s.count-age)%len(s.recent)]; e.bytes == bytes && e.digest == digest {
			return e
		}
	}
	for _, e := range s.saved {
		if e != nil && e.bytes == bytes && e.digest == digest {
			return e
		}
	}
	return nil
}

// largeField is a field where it is largest, and its bytes on all servers.
type largeField struct {
	encodedField
	where string
	total int
}

// recordSizes records what the servers have saved, if the message of a test's failure is about that.
func recordSizes(failure string) {
	says := func(words string) bool { return strings.Contains(strings.ToLower(failure), words) }
	if !isLab || !says("too large") && !says("too big") && !says("not trimmed") && !says("too much space") {
		return
	}
	g, net := lockNet()
	defer labMu.Unlock()
	var large []largeField
	for slot, isBlamed := range [2]bool{says("log") || says("state"), says("snapshot") || says("space")} {
		if fields := net.recordSaved(g, slot); isBlamed {
			large = append(large, fields...)
		}
	}
	sort.SliceStable(large, func(i, j int) bool { return large[i].total > large[j].total })
	for i := 0; i < len(large) && i < maxLargeFields; i++ {
		field, name := large[i], large[i].site.Name
		text := fmt.Sprintf("`%s` takes %d of %s, and %d on all servers", name, field.bytes, field.where, field.total)
		g.recordSize(field.site, text+field.parts.words(name),
			"field", name, "bytes", field.bytes, "encoded_at", field.at, "step", field.step, "parts", field.parts.places(name))
	}
}

func (g *G) recordSize(site *Site, text string, fields ...interface{}) {
	g.Emit(site, "log", append([]interface{}{"msg", "{text}", "args", Fields{"text", text}, "level", "info", "topic", "size"}, fields...)...)
}

// recordSaved records each field of the largest state or snapshot, and returns the fields that are large.
func (net *labNet) recordSaved(g *G, slot int) (large []largeField) {
	var largest *labServer
	var fields []largeField
	total := 0
	for _, s := range net.servers {
		saved := s.sizes.saved[slot]
		// Only the shard controller's group has no number, and no test measures it.
		if _, err := strconv.Atoi(privateCopy(s.group)); err != nil || saved == nil || saved.bytes == 0 {
			continue
		}
		if total += saved.bytes; largest == nil || saved.bytes > largest.sizes.saved[slot].bytes {
			largest = s
		}
		for _, field := range saved.fields {
			fields = withField(fields, field, "the "+s.savedWords(slot))
		}
	}
	if largest == nil {
		return nil
	}
	text, separator := "the Persister holds "+largest.savedWords(slot), ": "
	for _, field := range largest.sizes.saved[slot].fields {
		text, separator = fmt.Sprintf("%s%s`%s` %d", text, separator, field.site.Name, field.bytes), ", "
	}
	g.recordSize(largest.sizes.savedAt[slot], text)
	for _, field := range fields {
		if field.total*minShare >= total {
			large = append(large, field)
		}
	}
	return large
}

func withField(fields []largeField, field encodedField, where string) []largeField {
	for i := range fields {
		if known := &fields[i]; known.site.Name == field.site.Name {
			if known.total += field.bytes; field.bytes > known.bytes {
				known.encodedField, known.where = field, where
			}
			return fields
		}
	}
	return append(fields, largeField{field, where, field.bytes})
}

func (s *labServer) savedWords(slot int) string {
	text := fmt.Sprintf("%d bytes of %s on peer %d", s.sizes.saved[slot].bytes, [2]string{"Raft state", "snapshot"}[slot], s.id)
	if s.group != "0" {
		text += " of cluster `" + s.group + "`"
	}
	return text
}
