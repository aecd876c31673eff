// Counts the statements of a replay over its whole length, for `peerscope lines`. The log of values keeps only the end
// of a long run. analyzer/replay/DESIGN.md describes the records.

package rt

import (
	"fmt"
	"math"
	"os"
	"strconv"
	"strings"
	"syscall"
	"unsafe"
)

const (
	// "CAPACITY PATH". The records go to PATH.PID.steps. If there is a file PATH.counted, it has a byte for each
	// statement, which is 0 for those that are not counted.
	stepsEnv     = "PEERSCOPE_STEPS"
	stepsVersion = 1
)

// moment says when a statement runs, and in which goroutine.
type moment struct {
	task    uint32
	events  uint32 // How many the trace has by then.
	context uint64 // The latest event with the same test and peer, numbered from 1.
	ts      uint64
}

// countRecord has the executions of one statement at one moment.
type countRecord struct {
	count     uint32
	statement uint32
	moment
}

// countHeader takes the place of the first record.
type countHeader struct{ records, version, isFull, _ uint64 }

type stepCounter struct {
	header    *countHeader
	records   []countRecord
	isCounted []byte
	latest    table[*countRecord] // By statement.
}

var stepCounts = openStepCounter(os.Getenv(stepsEnv))

func currentMoment() moment {
	m := moment{events: uint32(writtenEvents), ts: now()}
	// Current would adopt a goroutine of uninstrumented code, which is an event.
	if g := knownTask(); g != nil {
		m.task, m.context = uint32(g.ID), g.Scope.latestEvent
	}
	return m
}

// mapNewFile creates a file of this size, and maps it. What is written there survives a crash, and takes no system call.
func mapNewFile(path string, size int) ([]byte, error) {
	file, err := syscall.Open(path, syscall.O_RDWR|syscall.O_CREAT|syscall.O_CLOEXEC|syscall.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	defer syscall.Close(file)
	if err = syscall.Ftruncate(file, int64(size)); err != nil {
		return nil, err
	}
	return syscall.Mmap(file, 0, size, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
}

// mapFile returns nil if there is no such file.
func mapFile(path string) []byte {
	file, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	defer syscall.Close(file)
	var status syscall.Stat_t
	syscall.Fstat(file, &status)
	content, _ := syscall.Mmap(file, 0, int(status.Size), syscall.PROT_READ, syscall.MAP_PRIVATE)
	return content
}

func openStepCounter(setting string) *stepCounter {
	words := strings.SplitN(setting, " ", 2)
	if len(words) < 2 {
		return nil
	}
	capacity, _ := strconv.Atoi(words[0])
	path := words[1] + "." + strconv.Itoa(os.Getpid()) + ".steps"
	mapped, err := mapNewFile(path, (capacity+1)*int(unsafe.Sizeof(countRecord{})))
	if err != nil {
		fmt.Fprintf(os.Stderr, "peerscope: cannot count statements in %s: %v\n", path, err)
		return nil
	}
	start := unsafe.Pointer(&mapped[0])
	c := &stepCounter{header: (*countHeader)(start), isCounted: mapFile(words[1] + ".counted")}
	c.records = unsafe.Slice((*countRecord)(start), capacity+1)[1:]
	c.header.version = stepsVersion
	return c
}

// add counts executions of a statement. Those at one moment share a record, so that a loop takes little room.
func (c *stepCounter) add(statement, count uint32) {
	if c == nil || c.header.isFull != 0 {
		return
	}
	if c.isCounted != nil && c.isCounted[statement] == 0 {
		return
	}
	when := currentMoment()
	latest := c.latest.get(uint64(statement))
	if latest != nil && latest.moment == when && latest.count <= math.MaxUint32-count {
		latest.count += count
		return
	}
	if c.header.records == uint64(len(c.records)) {
		c.header.isFull = 1
		return
	}
	record := &c.records[c.header.records]
	*record = countRecord{count: count, statement: statement, moment: when}
	c.latest.put(uint64(statement), record)
	c.header.records++
}
