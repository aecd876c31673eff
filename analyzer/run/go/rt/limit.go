// Limits the size of the trace, and decides which events a full trace still takes.

package rt

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
)

const limitEnv = "PEERSCOPE_LIMIT"

// urgency is how much an event matters. Each level may use more of the space beyond the size limit, so a flood of one
// level leaves room for the next.
type urgency uint8

const (
	ordinaryEvent  urgency = iota
	stateEvent             // A peer's start, stop or role, or the trace's metadata.
	assertionEvent         // A failed assertion. The test continues, and may fail it without end.
	failureEvent           // A panic, or the end of a test that has failed.
	exitEvent              // The end of the process.
)

// extraSpace is the space beyond the size limit that events of this urgency may use. Each level adds one chunk for
// events and one for definitions.
func (u urgency) extraSpace() int { return 2 * int(u) * chunkSize }

// describesPeer reports whether events of this kind have the urgency stateEvent.
func describesPeer(kind string) bool {
	return kind == "role" || kind == "peer.start" || kind == "peer.stop"
}

// raise gives the next events at least this urgency, and returns the previous one for restore. Both need the
// recorder's lock.
func (f *traceFile) raise(u urgency) urgency {
	before := f.urgency
	if u > before {
		f.urgency = u
	}
	return before
}

func (f *traceFile) restore(u urgency) { f.urgency = u }

// isFull reports whether the file takes nothing more of the current urgency.
func (f *traceFile) isFull() bool { return f.urgency < f.leastUrgency }

// markFull refuses all later events up to the current urgency. Only the first call prints its warning.
func (f *traceFile) markFull(warning string) {
	if f.leastUrgency == ordinaryEvent {
		// Package os would take locks, which are steps of a simulation.
		raceDisable()
		syscall.Write(syscall.Stderr, []byte("peerscope: "+f.path+" "+warning+"\n"))
		raceEnable()
	}
	f.leastUrgency = f.urgency + 1
}

// sizeLimit returns the size up to which a file that has this much address space takes ordinary events.
func sizeLimit(mapped int) int {
	most := uint64(mapped)
	var fileSize syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_FSIZE, &fileSize) == nil && fileSize.Cur < most {
		most = fileSize.Cur
	}
	// Urgent events must fit too, but get at most half.
	limit := most / 2
	if extra := uint64(exitEvent.extraSpace()); extra < limit {
		limit = most - extra
	}
	if text := os.Getenv(limitEnv); text != "" {
		wanted, ok := parseSize(text)
		if !ok {
			fmt.Fprintf(os.Stderr, "peerscope: invalid %s %q: expected a size such as 64MiB\n", limitEnv, text)
		} else if wanted < limit {
			limit = wanted
		}
	}
	// One chunk each for definitions, events and slots.
	const least = fileHead + 3*chunkSize
	if limit < least {
		return least
	}
	return int(limit)
}

// parseSize reads a number of bytes, KiB, MiB or GiB.
func parseSize(text string) (bytes uint64, ok bool) {
	unit := strings.TrimLeft(text, "0123456789")
	number, err := strconv.ParseUint(strings.TrimSuffix(text, unit), 10, 64)
	for i, name := range [...]string{"", "KiB", "MiB", "GiB"} {
		if strings.TrimSpace(unit) == name {
			bytes = number << (10 * i)
			return bytes, err == nil && bytes>>(10*i) == number
		}
	}
	return 0, false
}
