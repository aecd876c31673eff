//go:build simulation && linux

// Runs a batch: several lean scenarios of a lab in one process, whose start costs about as much as a scenario.
//
// The peerscope command starts the process with -test.count. Between two runs of the test, the process completes its
// trace, and waits for the seed and the files of the next scenario. A scenario that changes a global variable of the
// solution ends its batch. Other state may last too, so the command checks that a scenario runs in the same way alone.

package rt

import (
	"runtime"
	"strconv"
	"strings"
	"syscall"
)

// maxBatchEvents bounds the memory of a batch, because the goroutines of its ended scenarios keep theirs.
const maxBatchEvents = 1_000_000

// hasScenarioEnded stops the goroutines of the latest scenario. It is nil before the first.
var hasScenarioEnded *bool

// firstGlobals is the digest of the solution's variables before the first scenario.
var firstGlobals uint64

// order describes the next scenario.
type order struct {
	seed                uint64
	plan, trace, output string
}

// joinBatch is called by a scenario's goroutine before its test begins.
func joinBatch() {
	if !isInBatch {
		return
	}
	if hasScenarioEnded == nil {
		firstGlobals = digestOfGlobals()
	} else {
		*hasScenarioEnded = true
		endRunInBatch()
		beginRunInBatch(awaitOrder())
	}
	hasScenarioEnded = new(bool)
	runtime.PeerscopeStopWhen(hasScenarioEnded)
}

// endRunInBatch leaves the trace of a process that has exited. It does exit if it cannot run another scenario.
func endRunInBatch() {
	rec.Lock()
	defer rec.Unlock()
	endProcess("exit 0")
	if !canContinueBatch() {
		syscall.Exit(0)
	}
	rec.file.close()
}

func canContinueBatch() bool {
	switch {
	case raceEnabled: // It reports each race only once in a process.
	case pendingCallbacks() > 0: // Their goroutines would start in the next scenario.
	case unverified != 0: // The next scenario would not record that part of the state either.
	case hasWrittenFiles: // The command restores their times when the process ends.
	case digestOfGlobals() != firstGlobals: // The next scenario would not be their first use.
	default:
		return eventCount < maxBatchEvents
	}
	return false
}

// awaitOrder exits if the command has no further scenario.
func awaitOrder() order {
	reply := make([]byte, 4*syscall.PathMax)
	size := runtime.PeerscopeExchange(reply)
	fields := strings.Split(string(reply[:size]), "\x00")
	seed, err := strconv.ParseUint(fields[0], 10, 64)
	if err != nil || len(fields) != 4 {
		syscall.Exit(2)
	}
	return order{seed: seed, plan: fields[1], trace: fields[2], output: fields[3]}
}

func beginRunInBatch(next order) {
	removeHooks()
	redirectOutput(next.output)
	// Each scenario has the whole -timeout.
	excuse(now())
	runtime.PeerscopeRestart(next.seed)

	exempt := plan.exempt
	plan = readPlan(next.plan)
	plan.exempt = exempt
	runsOfTest = table[int]{}
	arrivalsByLine = table[*lineArrivals]{}
	localWrites = table[bool]{}
	openPreemptions = nil
	if rec.continueIn(tracePath(next.trace)) != nil {
		syscall.Exit(2)
	}
	installHooks()
}

func redirectOutput(path string) {
	descriptor, err := syscall.Open(path, syscall.O_WRONLY|syscall.O_APPEND, 0)
	if err != nil {
		syscall.Exit(2)
	}
	syscall.Dup3(descriptor, syscall.Stdout, 0)
	syscall.Dup3(descriptor, syscall.Stderr, 0)
	syscall.Close(descriptor)
}

// continueIn begins another trace file. The ids of shapes stay valid there.
func (r *recorder) continueIn(path string) error {
	r.file = traceFile{limit: r.file.limit}
	if err := r.file.create(path, ""); err != nil {
		return err
	}
	r.open = true
	r.events = chunk{}
	r.definitions = chunk{}
	r.last = stamp{}
	r.contexts = 0
	processScope.id = 0
	writeCensus(0, 0)

	definitions := r.lasting
	r.lasting = nil
	for _, definition := range definitions {
		e := r.beginDefinition(definition[0])
		for i := 1; i < len(definition); i++ {
			e.byte(definition[i])
		}
		r.endDefinition(e)
	}
	return nil
}

// close releases the lock that shows readers a running process.
func (f *traceFile) close() {
	syscall.Munmap(f.mapped)
	syscall.Close(f.fd)
}
