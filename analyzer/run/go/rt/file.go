// The memory-mapped trace file. The grammar is in trace-macros/format/src/wire.rs.

package rt

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
)

const (
	fileHead    = 4096
	chunkHead   = 64
	chunkSize   = 256 << 10
	maxFileSize = 4 << 30

	firstPart     = 16 << 10
	maxDefinition = 8 * maxText

	lostEventsOffset = 24
	newestOffset     = 44
	censusOffset     = 3072

	committedOffset  = 48
	sealedOffset     = 52
	payloadCRCOffset = 56

	eventChunk      = 1
	definitionChunk = 2
	slotChunk       = 3
)

var (
	littleEndian = binary.LittleEndian
	zeros        [chunkSize / 8]byte // Each page of it costs a page fault.
)

//go:linkname nanotime runtime.nanotime
func nanotime() int64

type traceFile struct {
	fd      int
	mapped  []byte
	chunks  uint32
	started int64
	path    string
	limit   int // In bytes, for ordinary events.

	urgency      urgency // Of what is being recorded.
	leastUrgency urgency // That the file still takes.
}

type chunk struct {
	bytes  []byte // The part that has disk space. The capacity is the whole chunk.
	used   int
	offset int // In the file.
}

// tracePath expands the value of PEERSCOPE_TRACE.
func tracePath(pattern string) string {
	if info, err := os.Stat(pattern); strings.HasSuffix(pattern, "/") || err == nil && info.IsDir() {
		pattern = filepath.Join(pattern, "%n.%p.pscope")
	}
	return strings.NewReplacer("%%", "%", "%p", strconv.Itoa(os.Getpid()), "%n", filepath.Base(os.Args[0])).Replace(pattern)
}

// create claims a file, and writes and maps its head.
func (f *traceFile) create(path, run string) (err error) {
	if err = f.claim(path, run); err != nil {
		return err
	}
	f.started = nanotime()
	defer func() {
		if err != nil {
			os.Remove(f.path)
		}
	}()
	if n, err := syscall.Pwrite(f.fd, encodeFileHead(), 0); err != nil {
		return err
	} else if n < fileHead {
		return syscall.ENOSPC
	}
	if f.mapped, err = syscall.Mmap(f.fd, 0, mappingSize(), syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED); err != nil {
		return fmt.Errorf("cannot map it into memory (see `ulimit -v`): %w", err)
	}
	return nil
}

// mappingSize leaves most of a limited address space to the program.
func mappingSize() int {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_AS, &limit) == nil && limit.Cur/8 < maxFileSize {
		return int(limit.Cur / 8)
	}
	return maxFileSize
}

func encodeFileHead() []byte {
	const bodyOffset = 128
	host, _ := os.Hostname()
	fields := Fields{"tick", "ns", "clock", "monotonic", "one_writer", true, "host", host, "pid", os.Getpid(),
		"start", time.Now().UTC().Format(time.RFC3339Nano)}
	if boot, err := bootID(); err == nil {
		fields = append(fields, "boot", strings.TrimSpace(boot))
	}
	head := make([]byte, fileHead)
	body := encoder{bytes: head[bodyOffset:censusOffset]}
	body.value(fields)
	copy(head, traceMagic)
	littleEndian.PutUint32(head[8:], 3)
	littleEndian.PutUint32(head[12:], chunkSize)
	littleEndian.PutUint32(head[16:], uint32(body.n))
	littleEndian.PutUint32(head[20:], checksum(head[8:20], body.bytes[:body.n]))
	return head
}

func checksum(first, second []byte) uint32 {
	raceDisable()
	defer raceEnable()
	return crc32.Update(crc32.ChecksumIEEE(first), crc32.IEEETable, second)
}

// publish stores a word after everything that was written before it.
func publish(at []byte, value uint32) {
	raceDisable()
	atomic.StoreUint32((*uint32)(unsafe.Pointer(&at[0])), value)
	raceEnable()
}

const (
	cannotGrow = "cannot grow, as on a full disk; later events are dropped and counted"
	atLimit    = "has reached its size limit; events other than failures are dropped and counted"
)

// reserve writes zeros, so that a full disk is an error here and not a SIGBUS later.
func (f *traceFile) reserve(start, end int) bool {
	raceDisable()
	for at := start; at < end && !f.isFull(); at += len(zeros) {
		part := zeros[:]
		if end-at < len(part) {
			part = part[:end-at]
		}
		if n, _ := syscall.Pwrite(f.fd, part, int64(at)); n != len(part) {
			f.markFull(cannotGrow)
		}
	}
	raceEnable()
	return !f.isFull()
}

// extend reserves the rest of a chunk that has only a part. It reports whether the chunk has gained space.
func (f *traceFile) extend(c *chunk) bool {
	if len(c.bytes) == cap(c.bytes) || !f.reserve(c.offset+len(c.bytes), c.offset+chunkSize) {
		return false
	}
	c.bytes = c.bytes[:chunkSize]
	return true
}

// grow adds a chunk. A search starts thousands of short simulations, for which writing whole chunks would be most of
// the recorder's cost. Their first two chunks therefore begin with only a part, which extend completes.
func (f *traceFile) grow(role uint32, ts uint64) (chunk, bool) {
	offset, size := fileHead+int(f.chunks)*chunkSize, chunkSize
	if f.isFull() {
		return chunk{}, false
	}
	if end := offset + chunkSize; end > f.limit+f.urgency.extraSpace() || end > len(f.mapped) {
		f.markFull(atLimit)
		return chunk{}, false
	}
	if isSimulated && f.chunks < 2 && role != slotChunk {
		if size = firstPart; role == definitionChunk {
			size += maxDefinition
		}
		if syscall.Ftruncate(f.fd, int64(offset+chunkSize)) != nil {
			f.markFull(cannotGrow)
		}
	}
	if !f.reserve(offset, offset+size) {
		return chunk{}, false
	}
	bytes := f.mapped[offset : offset+size : offset+chunkSize]
	littleEndian.PutUint32(bytes[4:], role)
	littleEndian.PutUint32(bytes[8:], f.chunks)
	littleEndian.PutUint64(bytes[16:], uint64(f.chunks))
	littleEndian.PutUint64(bytes[24:], ts)
	littleEndian.PutUint64(bytes[32:], ts)
	if role != eventChunk {
		copy(bytes[40:44], f.mapped[newestOffset:])
	}
	start := append([]byte("PSck"), bytes[4:12]...)
	littleEndian.PutUint32(bytes[12:], checksum(start, bytes[16:committedOffset]))
	publish(bytes, littleEndian.Uint32(start))
	f.chunks++
	if role != eventChunk {
		publish(f.mapped[newestOffset:], f.chunks)
	}
	return chunk{bytes, chunkHead, offset}, true
}

func (f *traceFile) countLost() {
	counter := f.mapped[lostEventsOffset:]
	littleEndian.PutUint64(counter, littleEndian.Uint64(counter)+1)
}

// renew seals c and replaces it with an empty chunk.
func (f *traceFile) renew(c *chunk, role uint32, ts uint64) (ok bool) {
	c.seal()
	*c, ok = f.grow(role, ts)
	return ok
}

// seal writes the checksum of c, by which a reader finds damage. Nothing may be added to c afterward.
func (c *chunk) seal() {
	if c.bytes != nil {
		littleEndian.PutUint32(c.bytes[payloadCRCOffset:], checksum(c.bytes[chunkHead:c.used], nil))
		publish(c.bytes[sealedOffset:], 1)
	}
}

func (c *chunk) free() []byte { return c.bytes[c.used:] }

func (c *chunk) commit(n int) {
	c.used += n
	publish(c.bytes[committedOffset:], uint32(c.used-chunkHead))
}
