//go:build simulation && linux

// Starts and crashes the nodes of a scenario. Each runs as a simulated process, like a daemon of the 2026 lab.

package rt

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// host is a node across its restarts.
type host struct {
	*world
	id, starts int
	disk       nodeDisk
	shell      shell // Its core is the root of the disk.
	process    *nodeProcess
	node       *Node  // What the test's functions get in this incarnation.
	starter    uint64 // The goroutine that has called Start.
	isRemoved  bool
	hasLocked  bool // The latest process that has ended has used POSIX locks.
	applied    uint64
	fuse       fuse
	diskError  diskError
	slowDisk   time.Duration

	appliedBefore uint64 // What an earlier process has applied.
}

// nodeProcess is one incarnation of a node, or the process of all clients.
type nodeProcess struct {
	daemon
	world     *world
	simulated runtime.PeerscopeNode
	host      *host // nil for the clients.
	isKilled  bool  // By the scenario.

	hasDiskError bool // One of its calls has been failed or shortened.
}

func init() {
	runtime.PeerscopePerNode(&os.Args, func() []string { return []string{"node"} })
	runtime.PeerscopePerNode(&os.Stdout, func() *os.File { return os.Stdout })
	runtime.PeerscopePerNode(&os.Stderr, func() *os.File { return os.Stderr })
	runtime.PeerscopePerNode(&flag.CommandLine, func() *flag.FlagSet { return flag.NewFlagSet("node", flag.PanicOnError) })
	runtime.PeerscopeOnExit = endAdoptedTask
}

// endAdoptedTask records the end of a library's goroutine. The reuse of its descriptor would depend on the collector.
func endAdoptedTask() {
	rec.Lock()
	defer rec.Unlock()
	if g := knownTask(); g != nil {
		g.detach()
	}
}

func (w *world) newProcess(h *host, scope *Scope) *nodeProcess {
	p := &nodeProcess{daemon: daemon{scope: scope, test: w.driver.test, isNode: true}, world: w, host: h}
	p.simulated.Killed, p.simulated.Tag = &p.killed, p
	p.simulated.CreateVariables()
	p.keep(p)
	return p
}

func processOf(node *runtime.PeerscopeNode) *nodeProcess {
	if node == nil {
		return nil
	}
	return node.Tag.(*nodeProcess)
}

// hostOf returns nil for the clients and the test.
func hostOf(node *runtime.PeerscopeNode) *host {
	if p := processOf(node); p != nil {
		return p.host
	}
	return nil
}

// runningNode returns the process of the caller's node, or nil. It also knows the goroutines and timers of libraries.
func runningNode() *daemon {
	if p := processOf(runtime.PeerscopeOwnNode()); p != nil {
		return &p.daemon
	}
	return nil
}

func (p *nodeProcess) spawn(name string, body func()) {
	g := Go(driverSite(name))
	g.daemon, g.Scope = &p.daemon, p.scope
	go p.run(g, body)
}

func (p *nodeProcess) run(g *G, body func()) {
	p.simulated.Join()
	step() // Saved schedules count on it.
	g.Run(body)
	if p.host != nil && p.host.starter == getg() {
		select {} // See host.canServe.
	}
}

// initialize gives the running process its own package-level variables.
func initialize() {
	var failed failedInitializers
	for _, path := range declaredPackages {
		for _, step := range initializers.get(hashString(path)) {
			failed.repeat(path, step)
		}
	}
	if failed.count == 0 {
		return
	}
	text := fmt.Sprintf("the rest of an init function of %s in each node, because it cannot run twice (%s)", failed.path, failed.why)
	if failed.count > 1 {
		text += fmt.Sprintf(", and the rest of %d more", failed.count-1)
	}
	Gap(failed.site, text)
}

// failedInitializers counts the init functions that have panicked, and describes the first.
type failedInitializers struct {
	count     int
	site      *Site
	path, why string
}

func (f *failedInitializers) repeat(path string, step func()) {
	defer f.note(path)
	step()
}

// note recovers from a second registration with a dependency, whose variables all nodes share.
func (f *failedInitializers) note(path string) {
	site, value := panicSite(), recover()
	if value == nil {
		return
	}
	f.count++
	if f.count == 1 {
		f.site, f.path, f.why = site, path, strings.TrimSpace(fmt.Sprint(value))
	}
}

func (h *host) isUp() bool { return h.process != nil && !h.process.killed }

// canServe reports whether the test's functions can be called for the node.
func (h *host) canServe() bool {
	if !h.isUp() || h.InProcess && h.node.State == nil {
		return false
	}
	if h.InProcess {
		runtime.PeerscopeFollow(h.starter)
	}
	return true
}

func (h *host) start() {
	if h.starts == 0 {
		h.startAs("fresh")
	} else {
		h.recordFault("restart", h)
		h.startAs("restarted")
	}
}

// restartEmpty replaces the disk of a node. A second such loss could take the last copy of a write.
func (h *host) restartEmpty(step *planRule) bool {
	if !h.SurvivesEmptyDisk || h.hasEmptiedDisk {
		return false
	}
	h.hasEmptiedDisk = true
	recordStep(step, "node %d restarts with an empty disk", h.id)
	if h.isUp() {
		h.crash()
	}
	h.emptyDirectory()
	h.applied, h.appliedBefore = 0, 0
	if h.rafts.servers[h.id].peer != nil {
		labMu.Lock()
		h.rafts.uncheck(Current(), lineOf(h.Start), "a node restarts with an empty disk")
		labMu.Unlock()
	}
	h.recordFault("restart", h)
	h.startAs("fresh")
	return true
}

func (h *host) startAs(how string) {
	p := h.newProcess(h, NewScope(h.driver.Scope.Test, nil, h.id, h.starts))
	syscall.PeerscopeAssignPid(&p.simulated)
	p.server = h.rafts.servers[h.id]
	h.appliedBefore = max(h.appliedBefore, h.applied)
	h.process, h.applied = p, 0
	h.prepareDirectory()
	h.node = &Node{ID: h.id, Dir: h.disk.data(), All: h.all, Restarts: h.starts, host: h}
	h.starts++
	directory, err := syscall.Open(h.node.Dir, pathOnly|syscall.O_CLOEXEC, 0)
	refuseIf(err)
	p.simulated.Directory = directory
	p.simulated.Disk = h.disk.root
	emitIn(Current(), p.scope, nil, "peer.start", "how", how, "members", ids(h.hosts))
	p.spawn("Start", h.boot)
	h.sleep(startupTime)
}

func (h *host) boot() {
	h.starter = getg()
	os.Setenv("TMPDIR", h.disk.temp())
	initialize()
	h.Start(h.node)
}

// crash does not return if the caller belongs to the node.
func (h *host) crash() {
	h.recordFault("crash", h)
	h.fuse = fuse{}
	h.diskError = noDiskError
	if h.losesPower {
		h.dropUnsent()
		h.losePower()
	}
	h.process.kill()
}

func (p *nodeProcess) kill() {
	p.isKilled = true
	p.end("killed", nil)
}

// release does what the kernel does at the end of a process.
func (p *nodeProcess) release() {
	p.resume()
	p.simulated.CloseSockets()
	h, how := p.host, "killed"
	if h == nil {
		if !p.isKilled {
			p.world.fail(causeProcessEnded, lineOf(p.world.Put), "a client ends with %v", p.status)
		}
		return
	}
	h.disk.unlockFiles()
	h.hasLocked = p.simulated.HasLocked
	p.keepForC()
	if p.status != nil {
		how = "crashed"
		h.fail(causeProcessEnded, lineOf(h.Start), "node %d ends with %v", h.id, p.status)
	} else if !p.isKilled {
		if how = "returned"; !h.isRemoved {
			h.fail(causeProcessEnded, lineOf(h.Start), "node %d exits by itself", h.id)
		}
	}
	if raft := p.server.peer; raft != nil {
		raft.stopped, p.server.up = true, false
	}
	emitIn(Current(), p.scope, nil, "peer.stop", "how", how)
}

func ids(hosts []*host) (all []int) {
	for _, h := range hosts {
		all = push(all, h.id)
	}
	return all
}

// refuseIf ends a run in which the simulator's own use of files has failed.
func refuseIf(err error) {
	if err != nil {
		Refuse("the disk of a node cannot be simulated: " + err.Error())
	}
}

// endMain ends the process of a node whose main function has returned.
func (h *host) endMain() {
	stopAfterDiskError(nil, "main returns")
	h.process.exit(0)
}
