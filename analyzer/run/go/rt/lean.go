// Decides what a lean run leaves out of its trace. A search screens scenarios with such runs, and repeats a failure
// in full.
//
// A lean run takes the same steps as a full one. It only writes less: nothing about locks, tasks, channels, timers,
// choices, the tester's steps or the program's prints.

package rt

import (
	"os"
	"strings"
	"time"
)

var isLean = isSimulated && os.Getenv("PEERSCOPE_LEAN") != ""

// isInBatch holds if this process runs several lean scenarios. See scenario_batch.go.
var isInBatch = isLean && os.Getenv("PEERSCOPE_BATCH") != ""

// isOmittedKind reports whether this run leaves out the events of a kind.
func isOmittedKind(name string) bool {
	family, _, _ := strings.Cut(name, ".")
	switch family {
	case "lock", "cond", "group", "once", "chan", "task", "sleep", "timer", "span":
		return isLean
	}
	return false
}

// recordLongWaits names each line at which a task of the test has been blocked for long. Such a task may hang without
// failing the test, so the search repeats the first run with each line in full. The caller has the recorder's lock.
func (run *TestRun) recordLongWaits() {
	const long = uint64(time.Second)
	var named table[bool]
	for _, g := range liveTasks() {
		isBlocked := g.test == run && len(g.waits) > 0 && g.wakeAt == 0
		if !isBlocked || now()-g.waits[0].ts < long || named.get(g.omittedAt.key) {
			continue
		}
		named.put(g.omittedAt.key, true)
		visitor{nil, run.scope}.noteLocked(g.omittedAt, "log", "level", "trace", "topic", "lean", "long_wait", true)
	}
}

// omitEvent does all that recording an event does, except for writing it.
func (g *G) omitEvent() {
	rec.Lock()
	g.countEvent()
	rec.Unlock()
}
