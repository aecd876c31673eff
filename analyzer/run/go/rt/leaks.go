// Finds goroutines that are blocked forever, with the help of the garbage collector in Go 1.26 and later. Before the
// process exits, it also gives the remaining goroutines time to end or block, so that a slow one is not taken for a
// leak.

package rt

import (
	"fmt"
	"strconv"
	"time"
	"unsafe"
)

// leakedLabels returns the profiler labels whose goroutines all wait on objects that no other goroutine can reach.
// The overlay of runtime/pprof sets it, from Go 1.26 on. For that to work, no task may point to what it waits on.
//
//go:linkname leakedLabels peerscope.leakedLabels
var leakedLabels func() map[unsafe.Pointer]bool

var (
	testTasks      []*G // The goroutines of the running tests and subtests.
	lastProof      uint64
	unstartedTasks int
	eventCount     int
	isSettling     bool
	// The recorder keeps a lab's peers reachable, and their leftovers are no leaks.
	isLab bool
)

// noteBlocked records that these tasks will never leave their waits. No event can say so, because it would end a wait.
func noteBlocked(tasks ...*G) {
	var ids []byte
	for _, g := range tasks {
		if !g.isProven && !g.waitsOnPurpose && len(g.waits) > 0 && len(ids) < maxText-32 {
			g.isProven, ids = true, strconv.AppendUint(push(ids, ' '), g.ID, 10)
		}
	}
	if ids != nil && rec.open {
		rec.meta("blocked_forever_"+strconv.FormatUint(now(), 10), string(ids[1:]))
	}
}

func liveTasks() (tasks []*G) {
	for _, node := range tasksByDescriptor.nodes() {
		if node.value != nil {
			tasks = push(tasks, node.value)
		}
	}
	return tasks
}

func proveBlocked() {
	leaked := leakedLabels()
	rec.Lock()
	defer rec.Unlock()
	var blocked []*G
	for _, g := range liveTasks() {
		if leaked[unsafe.Pointer(g)] {
			blocked = push(blocked, g)
		}
	}
	noteBlocked(blocked...)
}

// nextProof returns when a collection is due, or 0: after a test has waited for a second, then at doubling distances.
func nextProof() (due uint64) {
	for _, g := range testTasks {
		if leakedLabels == nil || isLab || hasNodes || len(g.waits) == 0 || g.joining != nil || g.wakeAt != 0 || g.isProven {
			continue
		}
		since := g.waits[0].ts
		own := since + uint64(time.Second)
		if lastProof >= own {
			own = lastProof + (lastProof - since)
		}
		if due == 0 || own < due {
			due = own
		}
	}
	return due
}

// proveIfDue is called by the census, without the recorder's lock.
func proveIfDue() {
	rec.Lock()
	due := nextProof()
	rec.Unlock()
	if due == 0 || due > now() {
		return
	}
	if lastProof = now(); isSimulated {
		go proveBlocked() // Only a user goroutine keeps the others from running during a collection.
	} else {
		proveBlocked()
	}
}

// settle lets the goroutines that the tests have left run until they end or block, and then looks for leaks.
func settle() {
	deadline := now() + uint64(200*time.Millisecond)
	if isSimulated {
		deadline = now() + uint64(2*time.Second)
	}
	if isLab || hasNodes || !Enabled() || trackedTasks+unstartedTasks <= 1 && callbacksDue.size == 0 {
		return
	}
	const maxEvents = 10_000 // A busy loop would fill the trace.
	isSettling = true
	for first, last := eventCount, eventCount-1; now() < deadline && eventCount-first < maxEvents && (last != eventCount || mayRunBefore(deadline)); {
		last = eventCount
		time.Sleep(2 * time.Millisecond)
	}
	if leakedLabels != nil && trackedTasks > 1 {
		proveBlocked()
	}
	isSettling = false
}

// holdUp runs wait, which is an injected pause, delay or preemption. The goroutine may be nil.
func (g *G) holdUp(wait func()) {
	wasSettling := isSettling
	wait()
	if g != nil && isSettling && !wasSettling {
		g.resumedAt = now()
	}
}

// isTooLateToCrash reports whether an untraced process would have exited by now. That is not so if an injection has just
// held the goroutine until after the last test, because a slightly shorter one would let it run before the exit.
func (g *G) isTooLateToCrash() bool {
	return isSettling && (g.resumedAt == 0 || now()-g.resumedAt > uint64(2*time.Millisecond))
}

func (g *G) noteLatePanic(site *Site, value interface{}) {
	g.Emit(site, "log", "msg", "panicked after the tests had ended: {message}", "args", Fields{"message", fmt.Sprint(value)},
		"level", "warn", "topic", "thread", "ends_task", true)
}

func mayRunBefore(deadline uint64) bool {
	rec.Lock()
	defer rec.Unlock()
	for _, node := range callbacksDue.nodes() {
		if now() < node.value && node.value < deadline {
			return true
		}
	}
	for _, g := range liveTasks() {
		if g != mainTask && !g.adopted && (len(g.waits) == 0 || g.wakeAt != 0 && g.wakeAt < deadline) {
			return true
		}
	}
	return unstartedTasks > 0
}

// MayWait starts a function that peerscope.toml lists under `intentional_waits`.
func MayWait() {
	g := Current()
	rec.Lock()
	defer rec.Unlock()
	if !g.isDaemon && !g.isTestOrMain() {
		g.isDaemon = true
		g.first = g.record(g.site, daemonBegin).stamp
	}
}
