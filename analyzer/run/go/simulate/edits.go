// The edits that connect Go's runtime to the simulator's clock, scheduler and random numbers, which are in _added.
// Others make the standard library refuse what cannot be simulated. Each edit finds its place by a piece of Go's source
// text, called its anchor.

package simulate

const proc = "runtime/proc.go"

// The runtime has a fake clock behind a build tag. The tag itself would replace the user's -tags.
var clockEdits = []edit{
	replace("runtime/time_fake.go", "//go:build faketime", "//go:build !faketime"),
	replace("runtime/time_nofake.go", "//go:build !faketime", "//go:build faketime"),
	replace("runtime/timeasm.go", "//go:build !faketime", "//go:build faketime"),
	replace("runtime/timestub.go", "//go:build !faketime", "//go:build faketime"),
	replace("runtime/time_linux_amd64.s", "//go:build !faketime", "//go:build faketime"),
	replace("runtime/time_fake.go", "return faketime / 1e9, int32(faketime % 1e9), faketime", "return simNow()"),
	// Output gets no playback headers, and only the scheduler moves the clock.
	replace("runtime/time_fake.go", "if !(fd == 1 || fd == 2) {", "if true {"),
	replace(proc, "when := timeSleepUntil(); when < maxWhen {", "when := timeSleepUntil(); when < maxWhen { unlock(&sched.lock); simRefuse(simOutside);"),
	replace("runtime/time.go", "t.period * (1 + -delta/t.period)", "t.period * (1 + (simSkippedByTicker(t.period)-delta)/t.period)").until(22),
	replace("runtime/time.go", "t.period*(1+delay/t.period)", "t.period*(1+(delay+simSkippedByTicker(t.period))/t.period)").from(23),
}

var testingEdits = []edit{
	replace("testing/testing.go", "m.timer = time.AfterFunc(*timeout, func() {", "$0 if simPostponesAlarm(m) { return };"),
	replace("testing/testing.go", "return deadline, !deadline.IsZero()", "deadline = simPostpone(deadline); $0"),
	atStart("testing/testing.go", "MainStart", "tests = simWithScenario(tests)"),
	atStart("testing/testing.go", "tRunner", "simBeginRun(t)"),
}

var stackEdits = []edit{
	atStart("runtime/panic.go", "preprintpanics", "if PeerscopeOnPanic != nil { PeerscopeOnPanic(p.arg) }"),
	atStart("runtime/traceback.go", "showfuncinfo", "if simHidesFrame(sf) { return false }"),
	replace("runtime/traceback.go", "if tracebackWithRuntime(false) == 0 ", "$0&& !simPrintEntry(gp) "),
}

var schedulerEdits = []edit{
	{file: "runtime/runtime2.go", anchor: `(?s)(\ntype g struct \{.*?\n)\}`, replacement: "${1}sim simG }"},
	replace(proc, "if procresize(procs) != nil {", "procs = 1; $0"),
	atStart("runtime/debug.go", "GOMAXPROCS", "if true { return simSetProcs(n) }"),
	atStart("runtime/debug.go", "NumGoroutine", `defer PeerscopeWatch(false, func() string { return "goroutines" })()`),
	atStart("runtime/debug.go", "NumCPU", "if true { return simCPUs }"),
	atStart("runtime/debug.go", "SetDefaultGOMAXPROCS", "if true { return }").from(25),
	atStart(proc, "sysmon", "simMonitor()"),

	replace(proc, "newg.startpc = fn.fn", "$0; simCreated(newg, callergp)"),
	replace(proc, "func findRunnable() (", "func findRunnable() (*g, bool, bool) { return simFindRunnable() }; func findQueued() ("),
	replace(proc, "gp, otherReady := beforeIdle(now, pollUntil)", "if gp, again := simPick(pp); gp != nil { return gp, false, false } else if again { goto top }; $0"),
	atStart(proc, "handoffp", "if true { startm(pp, false, false); return }"),
	atStart(proc, "execute", "simStarted(gp)"),
	atStart(proc, "gopark", "simEndTurn()"),
	atStart(proc, "goexit1", "simEndTurn()"),
	atStart(proc, "Gosched", "simEndTurn()"),
	atStart("runtime/lock_futex.go", "notetsleepg", "simEndTurn()"),
	atStart("runtime/lock_sema.go", "notetsleepg", "simEndTurn()"),
	atStart("runtime/os_darwin.go", "sigNoteSleep", "simEndTurn()"),

	atStart("sync/mutex.go", "(m *Mutex) Lock", "simCountLock()"),
	atStart("sync/rwmutex.go", "(rw *RWMutex) RLock", "simCountLock()"),

	// Most simulated programs have a small heap and allocate quickly.
	replace("runtime/mgcpacer.go", "defaultHeapMinimum = ", "${0}12<<20 + "),
	// When and for how long a goroutine waits for the collector varies, so it keeps its turn.
	atStart("runtime/mgc.go", "GC", keepTurn),
	atStart("runtime/mgc.go", "gcStart", keepTurn),
	atStart("runtime/mgcmark.go", "gcAssistAlloc", keepTurn),
	atStart("runtime/sema.go", "semacquire", keepTurn),
	atStart("runtime/mheap.go", "gcParkStrongFromWeak", keepTurn).from(24),
}

const keepTurn = "getg().sim.keepsTurn++; defer simKeptTurn()"

var randomEdits = []edit{
	replace("runtime/rand.go", "globalRand.state.Init(*seed)", "*seed = [32]byte{}; $0"),
	replace("runtime/rand.go", "mp := getg().m\n\tc := &mp.chacha8", "if s := &getg().sim; s.isUser { return simMix(s.steps ^ simMapSalt) }; $0"),
	replace("runtime/select.go", "cheaprandn(uint32(norder + 1))", "simChooseCase(norder)"),
	replace("math/rand/rand.go", " runtime.rand\n", " runtime.PeerscopeRandom\n"),
	replace("math/rand/v2/rand.go", " runtime.rand\n", " runtime.PeerscopeRandom\n"),
	replace("hash/maphash/maphash_runtime.go", " runtime.rand\n", " runtime.PeerscopeRandom\n"),
	// Parallel runs of one seed must not compete for the names of temporary files.
	replace("os/tempfile.go", " runtime.rand\n", " runtime.simEntropy\n"),
}

// outsideEdits refuse what the clock cannot wait for. Files and pipes need no waiting.
func outsideEdits() []edit {
	refuse := func(file, function, cause string) edit {
		return atStart("syscall/"+file, function, `simRefuse("the program `+cause+`")`)
	}
	return []edit{
		refuse("exec_unix.go", "forkExec", "starts a child process"),
		atStart("runtime/cgocall.go", "cgocallbackg", "simEnterFromC()"),
		atStart("runtime/cpuprof.go", "SetCPUProfileRate", `PeerscopeRefuse("the program records a CPU profile")`),
		atStart("runtime/trace.go", "StartTrace", `PeerscopeRefuse("the program records an execution trace")`),
	}
}
