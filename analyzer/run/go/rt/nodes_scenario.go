//go:build simulation && linux

// Executes a scenario on the nodes of any replicated system. The peerscope command has put its steps into the plan.

package rt

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"syscall"
	"time"
)

const (
	// usualTimeout is the System.Timeout for which the times of steps are meant.
	usualTimeout = 300 * time.Millisecond
	// A scenario ends by itself, so this many timeouts do not count against that of `go test`.
	longestRun = 1000
	maxNodes   = 9
	maxWeight  = 100
)

// world is a running scenario. Only one goroutine runs at a time, so it needs no lock.
type world struct {
	System
	links
	workload
	t         TB
	driver    *G
	hosts     []*host
	all       []*Node
	rafts     *labNet
	seed      uint64
	commands  table[appliedCommand] // By index.
	c         codeInC
	hasFailed bool
	term      int // Of the latest leader that the story has named.

	losesPower, tears bool
	hasEmptiedDisk    bool
	lastCommand       uint64      // The highest index at which a node has applied a command.
	keptOrigin        uint64      // The writes of this line are synced at once.
	diskGaps          table[bool] // Those that have been recorded, by their hash.
}

// Scenario starts the nodes, injects the faults of the plan while clients read and write, and checks the result.
func Scenario(t TB, system System) {
	if problem := system.problem(); problem != "" {
		TracedTest{t: t}.Fatal("nodes.Scenario: " + problem)
	}
	w := newWorld(t, system)
	root, err := os.MkdirTemp("", "nodes")
	refuseIf(err)
	defer removeDisks(root)
	defer w.end(runtime.PeerscopeOnSend, runtime.PeerscopeOnSocket)
	w.addHosts(root)
	var steps []*planRule
	if plan != nil {
		steps = plan.steps
	} else {
		Gap(nil, "faults of nodes, which only `peerscope search` injects")
	}
	for _, step := range steps {
		w.prepareDisks(step)
	}
	start := strconv.Itoa(w.Nodes) + " nodes start"
	if w.Nodes == 1 {
		start = "1 node starts"
	}
	w.driver.Emit(nil, "test.phase", "name", start, "nodes", w.Nodes)
	excuse(uint64(longestRun * w.Timeout))
	w.connect()
	allowDelays(false)
	for _, h := range w.hosts {
		h.start()
	}
	w.warmUp()
	allowDelays(true)
	began := now()
	for _, step := range steps {
		if !w.hasFailed && w.execute(step) {
			w.sleep(w.scaled(time.Duration(step.duration)))
			w.leader()
		}
	}
	if !w.hasFailed && plan.hasRecovery() {
		w.endFaults()
		// A node that backs off exponentially may wait as long again as it has failed.
		w.checkRecovery(w.patience() + time.Duration(now()-began).Round(time.Second))
	}
}

func (s System) problem() string {
	switch {
	case s.Start == nil || s.Put == nil || s.Get == nil:
		return "the System needs Start, Put and Get"
	case s.Nodes < 0 || s.Nodes > maxNodes:
		return fmt.Sprintf("Nodes is %d; expected 1 to %d", s.Nodes, maxNodes)
	case s.Timeout != 0 && (s.Timeout < time.Millisecond || s.Timeout > time.Minute):
		return fmt.Sprintf("Timeout is %v; expected 1ms to 1m, such as 300 * time.Millisecond", s.Timeout)
	case syscall.PeerscopeOnFileCall != nil:
		return "another scenario is running; remove t.Parallel"
	}
	for i, operation := range s.Operations {
		hasValidWeight := 0 <= operation.Weight && operation.Weight <= maxWeight
		if operation.Name == "" || operation.Run == nil || !hasValidWeight {
			return fmt.Sprintf("Operations[%d] needs a Name, a Run, and a Weight of at most %d", i, maxWeight)
		}
	}
	return ""
}

func newWorld(t TB, system System) *world {
	w := &world{System: system, t: t, driver: Current(), seed: runtime.PeerscopeRandom()}
	if w.Nodes == 0 {
		w.Nodes = 3
	}
	if w.Timeout == 0 {
		w.Timeout = usualTimeout
	}
	w.rafts = &labNet{test: w.driver.Scope.Test, isOfNodes: true}
	w.clients = w.newProcess(nil, NewScope(w.driver.Scope.Test, nil, nil, 0))
	hasNodes, busyPause = true, w.Timeout/100
	return w
}

func (w *world) addHosts(root string) {
	root, err := filepath.EvalSymlinks(root)
	refuseIf(err)
	root, err = filepath.Abs(root)
	refuseIf(err)
	syscall.PeerscopeForgetPids()
	w.watchC(root)
	w.all = make([]*Node, w.Nodes)
	for id := range w.all {
		h := &host{world: w, id: id, disk: nodeDisk{dice: w.dice("disk", id)}}
		h.shell = shell(h.pathOfShell(0))
		h.disk.root = h.shell.core()
		refuseIf(h.disk.format())
		w.hosts, w.all[id] = push(w.hosts, h), &Node{ID: id, Dir: h.disk.data(), All: w.all, host: h}
		w.rafts.servers = push(w.rafts.servers, &labServer{net: w.rafts, id: id})
	}
	w.latest = w.hosts[0]
	w.watchFiles()
}

// end stops all processes, and restores what the test had before.
func (w *world) end(onSend sendHook, onSocket socketHook) {
	w.stopWatchingC()
	w.disconnect()
	w.clients.kill()
	for _, h := range w.hosts {
		if h.isUp() {
			h.process.kill()
		}
	}
	w.unwatchFiles()
	runtime.PeerscopeOnSend, runtime.PeerscopeOnSocket = onSend, onSocket
	w.refuseStrayFilesOfC()
}

// dice returns a stream of its own for each use, so that removing a step changes little else.
func (w *world) dice(use string, id int) dice {
	return dice(mix(mix(w.seed, hashString(use)), uint64(id)))
}

func (w *world) sleep(duration time.Duration) { driverSite("").Sleep(duration) }

func (w *world) scaled(usual time.Duration) time.Duration {
	return time.Duration(float64(usual) * float64(w.Timeout) / float64(usualTimeout))
}

func (w *world) allows(fault Fault) bool {
	for _, excluded := range w.Without {
		if excluded == fault {
			return false
		}
	}
	return true
}

func (w *world) recordFault(what string, hosts ...*host) {
	emitIn(Current(), w.driver.Scope, nil, "fault", "what", what, "peers", ids(hosts))
}

// recordPhase adds a line to the story that is no step of the plan.
func (w *world) recordPhase(format string, args ...interface{}) {
	emitIn(Current(), w.driver.Scope, nil, "test.phase", "name", fmt.Sprintf(format, args...))
}

// leader returns the latest leader of a recognized Raft, or else the node that has last acknowledged a write.
func (w *world) leader() *host {
	for id, s := range w.rafts.servers[:w.Nodes] {
		if s.up && s.peer.has(PartRole) && s.peer.role == RoleLeader && s.peer.term > w.term {
			w.term, w.elected = s.peer.term, w.hosts[id]
			text := fmt.Sprintf("node %d leads term %d", id, w.term)
			emitIn(Current(), w.driver.Scope, nil, "test.phase", "name", text, "election", true)
		}
	}
	if w.elected != nil && unverified&PartRole == 0 && !w.rafts.isUnchecked {
		return w.elected
	}
	return w.latest
}

// prepareDisks executes the steps that concern all writes, from the first start on.
func (w *world) prepareDisks(step *planRule) {
	switch {
	case !w.allows(Crashes) || !w.allows(PowerLoss):
	case step.action == "power-loss" && !w.losesPower:
		recordStep(step, "each crash is a loss of power")
		w.losesPower, w.tears = true, step.amount > 0
	case step.action == "keep-writes":
		recordStep(step, "the changes of one line are synced at once")
		w.keptOrigin = step.amount
	}
}

// execute reports whether the step had an effect. Nodes are counted from the leader.
func (w *world) execute(step *planRule) bool {
	h := w.hosts[(w.leader().id+int(step.who))%w.Nodes]
	return w.executeOnClients(step) ||
		w.executeOwnAction(step, h) ||
		w.allows(Partitions) && w.Nodes > 1 && w.partition(step, h) ||
		w.allows(Delays) && w.slowDown(step, h) ||
		w.allows(Delays) && w.allows(Pauses) && step.action == "pause" && h.pause(step) ||
		w.allows(Resets) && step.action == "reset" && w.reset(step, h) ||
		w.allows(Crashes) && w.executeCrash(step, h)
}

func (w *world) crashVerb() string {
	if w.losesPower {
		return "loses power"
	}
	return "is killed"
}

func (w *world) executeCrash(step *planRule, h *host) bool {
	switch {
	case step.action == "restart":
		for _, other := range w.hosts {
			if !other.isUp() && h.isUp() {
				h = other
			}
		}
		if h.isUp() {
			recordStep(step, "node %d %s and restarts", h.id, w.crashVerb())
			h.crash()
		} else {
			recordStep(step, "node %d restarts", h.id)
		}
		h.start()
	case step.action == "restart-all":
		recordStep(step, "every node %s and restarts", w.crashVerb())
		for _, h := range w.hosts {
			if h.isUp() {
				h.crash()
			}
		}
		w.startAll()
	case step.action == "crash" && h.isUp():
		recordStep(step, "node %d %s", h.id, w.crashVerb())
		h.crash()
	case step.action == "crash-on-write" || step.action == "crash-on-new-file":
		recordStep(step, "node %d will crash while it uses its disk", h.id)
		w.noteWritesOfC()
		h.fuse = fuse{calls: int(step.amount), awaitsNewFile: step.action == "crash-on-new-file"}
	case step.action == "disk-error":
		return w.allows(DiskErrors) && h.armDiskError(step)
	case step.action == "empty-disk":
		return h.restartEmpty(step)
	default:
		return false
	}
	return true
}

func (w *world) startAll() {
	for _, h := range w.hosts {
		if !h.isUp() && !w.hasFailed {
			h.start()
		}
	}
}

// allowDelays concerns those that the search injects into the program's code.
func allowDelays(areAllowed bool) {
	if plan != nil {
		plan.delaysHaveEnded = !areAllowed
	}
}

func (w *world) endFaults() {
	for _, h := range w.hosts {
		h.diskError = noDiskError
		h.process.resume()
	}
	w.crashAfterDiskErrors()
	emitIn(Current(), w.driver.Scope, nil, "test.phase", "name", "all faults end", "recovery", true)
	allowDelays(false)
	w.delays = linkDelays{}
	w.heal()
	for _, h := range w.hosts {
		h.fuse, h.slowDisk = fuse{}, 0
	}
	w.startAll()
}
