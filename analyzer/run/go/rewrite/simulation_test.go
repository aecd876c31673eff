//go:build go1.22

package main

import (
	"context"
	"go/build"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"peerscope.local/simulate"
)

// simulatedBinary builds the tests of testdata/simulated, and returns a function that runs them.
func simulatedBinary(t *testing.T, flags ...string) func(env string, args ...string) (string, []traceEvent) {
	return simulatedBinaryOf(t, "testdata/simulated", flags...)
}

func simulatedBinaryOf(t *testing.T, dir string, flags ...string) func(env string, args ...string) (string, []traceEvent) {
	return binaryOf(t, dir, options{simulated: true}, flags...)
}

func binaryOf(t *testing.T, dir string, chosen options, flags ...string) func(env string, args ...string) (string, []traceEvent) {
	run := tracedBinaryOf(t, dir, chosen, flags...)
	return func(env string, args ...string) (string, []traceEvent) {
		out, trace := run(env, args...)
		return out, readEvents(t, trace)
	}
}

// tracedBinaryOf returns a function that runs the tests, and returns their output and the path of their trace.
func tracedBinaryOf(t *testing.T, dir string, chosen options, flags ...string) func(env string, args ...string) (string, string) {
	f := &fixture{t: t, dir: dir}
	var err error
	if f.env, _, err = prepare(f.dir, f.dir, t.TempDir(), "../rt", chosen); err != nil {
		t.Fatal(err)
	}
	return f.tracedBinary(flags...)
}

// tracedBinary is tracedBinaryOf for an overlay that exists.
func (f *fixture) tracedBinary(flags ...string) func(env string, args ...string) (string, string) {
	t := f.t
	binary := filepath.Join(t.TempDir(), "simulated.test")
	if out := f.output(f.env, concat([]string{"test", "-c", "-vet=off", "-ldflags=-w", "-o", binary}, flags)...); out != "" {
		t.Fatal(out)
	}
	return func(env string, args ...string) (string, string) {
		trace := filepath.Join(t.TempDir(), "trace.pscope")
		limit, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
		defer cancel()
		words := concat(emulator(), []string{binary}, args)
		command := exec.CommandContext(limit, words[0], words[1:]...)
		command.Env = concat(command.Environ(), strings.Fields(env), []string{"PEERSCOPE_TRACE=" + trace})
		out, _ := command.CombinedOutput()
		return string(out), trace
	}
}

// emulator returns the program through which the go command starts binaries of another architecture, if GOARCH names one.
func emulator() []string {
	if build.Default.GOARCH == runtime.GOARCH {
		return nil
	}
	return []string{"go_" + runtime.GOOS + "_" + build.Default.GOARCH + "_exec"}
}

func checkReplay(t *testing.T, run func(string, ...string) (string, []traceEvent)) {
	digest := func(out string) string { return regexp.MustCompile(`second: \w+\nPASS`).FindString(out) }
	out, events := run("PEERSCOPE_SEED=1", "-test.run=Choices")
	if digest(out) == "" {
		t.Fatal(out)
	}
	if _, again := run("PEERSCOPE_SEED=1 GOGC=10", "-test.run=Choices"); !reflect.DeepEqual(events, again) {
		t.Error("the events depend on the collector")
	}
	if printing, _ := run("PEERSCOPE_SEED=1 PRINT=1", "-test.run=Choices"); digest(printing) != digest(out) {
		t.Error("printing changed the schedule")
	}
	if alone, _ := run("PEERSCOPE_SEED=1", "-test.run=Choices$"); digest(alone) != digest(out) {
		t.Error("an earlier test changed the schedule")
	}
	if other, _ := run("PEERSCOPE_SEED=2", "-test.run=Choices"); digest(other) == digest(out) || digest(other) == "" {
		t.Error("another seed gave the same schedule, or none:", other)
	}
}

// checkPreemptedReplay repeats the checks of replay while every operation is preempted with a random rank.
func checkPreemptedReplay(t *testing.T, run func(string, ...string) (string, []traceEvent)) {
	plan, text := filepath.Join(t.TempDir(), "plan"), "peerscope-plan 1 1\n"
	for _, point := range strings.Fields("lock unlock channel sync start") {
		text += "effect=preempt\tpoint=" + point + "\n"
	}
	if err := os.WriteFile(plan, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	preempted := func(env string, args ...string) (string, []traceEvent) {
		return run(env+" PEERSCOPE_PLAN="+plan, args...)
	}
	checkReplay(t, preempted)
	_, events := preempted("PEERSCOPE_SEED=1", "-test.run=Choices")
	for _, event := range events {
		if event["what"] == "preempt" {
			return
		}
	}
	t.Error("no preemption was recorded")
}

// Without AES instructions, amd64 computes the hash with the same code as arm64.
func TestMapsHaveOneOrderOnAllProcessors(t *testing.T) {
	run := simulatedBinary(t)
	usual, _ := run("PEERSCOPE_SEED=1", "-test.run=OrderOfMaps")
	if other, _ := run("PEERSCOPE_SEED=2", "-test.run=OrderOfMaps"); other == usual {
		t.Fatal("another seed gave the same orders:", other)
	}
	if inSoftware, _ := run("PEERSCOPE_SEED=1 GODEBUG=cpu.aes=off", "-test.run=OrderOfMaps"); inSoftware != usual {
		t.Errorf("the orders with AES instructions are\n%s\nand without them\n%s", usual, inSoftware)
	}
}

func TestSimulation(t *testing.T) {
	run := simulatedBinary(t)
	checkReplay(t, run)
	checkPreemptedReplay(t, run)
	const in2031 = "PEERSCOPE_DATE=1930000000"
	if out, _ := run("PEERSCOPE_SEED=1 LEASE=1 "+in2031, "-test.run=Faithful", "-test.timeout=2s"); out != "PASS\n" {
		t.Errorf("the simulation differs from a real run:\n%s", out)
	}
	for tests, want := range map[string]string{
		"Works|works": `^PASS\n$`,
		"^TestSocket": `cannot simulate: the program opens a socket that .*\n(.*\n)*.*simulated_test.go:\d+\n(.*\n)*\tblamed TestSocket\n$`,
		"Year|Child":  `cannot simulate: the program starts a child process\n(.*\n)*\tdirectory .*\n\tblamed TestChild\n\tfinished TestWorksForAYear\n$`,
		"Parallel":    `cannot simulate: (.*\n)*\tdirectory .*\n\tblamed TestParallelSocket\n$`,
		"Inotify":     `^PASS\n$`,
		"Nanosleep":   `cannot simulate: the program waits in the system call`,
		"Deadlock":    `all goroutines are asleep`,
	} {
		if out, _ := run("PEERSCOPE_SEED=1", "-test.run="+tests); !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("%s: expected %s, got:\n%s", tests, want, out)
		}
	}
}

func TestPanicInGoroutineOfDependencyIsRecordedUnlessTheTestsAreLongOver(t *testing.T) {
	run := simulatedBinaryOf(t, writeSources(t, t.TempDir(), map[string]string{
		"go.mod":                       "module m\ngo 1.21\nrequire lib.test/pool v1.0.0\n",
		"vendor/modules.txt":           "# lib.test/pool v1.0.0\n## explicit\nlib.test/pool\n",
		"vendor/lib.test/pool/pool.go": "package pool\nfunc Go(job func()) { go job() }",
		"m_test.go": `package m
import ("testing"; "time"; "lib.test/pool")
func job() { time.Sleep(time.Second); panic("boom") }
func TestWaits(t *testing.T) { pool.Go(job); time.Sleep(time.Minute) }
func TestLeaves(t *testing.T) { pool.Go(job); go time.Sleep(1500 * time.Millisecond) }
`,
	}))
	_, events := run("PEERSCOPE_SEED=1", "-test.run=Waits")
	expectEvents(t, events, 1, traceEvent{"kind": "test.end", "why": "boom", "src": "m_test.go:3"})
	out, events := run("PEERSCOPE_SEED=1", "-test.run=Leaves")
	expectEvents(t, events, 1, traceEvent{"topic": "thread", "ends_task": "true", "src": "m_test.go:3"})
	if out != "PASS\n" {
		t.Error(out)
	}
}

func TestOnlyThreadsOfCKeepAProgramWithExportsOutOfSimulation(t *testing.T) {
	if !build.Default.CgoEnabled || runtime.GOOS != "linux" {
		t.Skip("this needs cgo on Linux")
	}
	run := simulatedBinaryOf(t, "testdata/exported")
	for test, want := range map[string]string{
		"Own":    `^PASS\n$`,
		"Joined": `cannot simulate: C code calls Go from a thread of its own\n(.*\n)*\tblamed TestJoinedThread\n$`,
		"Late":   `cannot simulate: C code can call callback .*\n(.*\n)*\tblamed TestLateThread\n$`,
	} {
		if out, _ := run("PEERSCOPE_SEED=1", "-test.run="+test); !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("%s: expected %s, got:\n%s", test, want, out)
		}
	}
}

func TestSimulationHasNoRealTimeLimit(t *testing.T) {
	env, _, err := prepare("testdata/simulated", ".", t.TempDir(), "../rt", options{simulated: true})
	if err != nil {
		t.Fatal(err)
	}
	// The go command has a watchdog only for a positive timeout, which -x shows.
	for flags, timeout := range map[string]string{"": "10m0s", "-timeout 2h": "2h0m0s"} {
		command := exec.Command("sh", "-c", "go test -x -vet=off -run Year "+flags)
		command.Dir, command.Env = "testdata/simulated", concat(os.Environ(), env)
		out, _ := command.CombinedOutput()
		for _, want := range []string{" -test.timeout=-" + timeout, "panic: test timed out after " + timeout} {
			if !strings.Contains(string(out), want) {
				t.Errorf("%q: expected %q in:\n%s", flags, want, out)
			}
		}
	}
}

func TestSimulationWithRaceDetector(t *testing.T) {
	skipIfShort(t)
	checkReplay(t, simulatedBinary(t, "-race"))
}

// Delve builds without optimization, where the simulator's part of a system call needs the most stack.
func TestSimulationInABuildForADebugger(t *testing.T) {
	skipIfShort(t)
	if out, _ := simulatedBinary(t, "-gcflags=all=-N -l")("PEERSCOPE_SEED=1", "-test.run=Year"); out != "PASS\n" {
		t.Error(out)
	}
}

func TestSimulationWithToolchainInModuleCache(t *testing.T) {
	t.Setenv("GOMODCACHE", filepath.Dir(build.Default.GOROOT))
	if out, _ := simulatedBinary(t)("PEERSCOPE_SEED=1", "-test.run=Year"); out != "PASS\n" {
		t.Error(out)
	}
}

func TestUnknownRuntimeIsRefused(t *testing.T) {
	if _, err := simulate.Files(build.Default.GOROOT, 21, "linux", "amd64"); err == nil || !strings.Contains(err.Error(), "Go 1.21") {
		t.Error(err)
	}
	goroot := t.TempDir()
	os.MkdirAll(filepath.Join(goroot, "src/runtime"), 0o700)
	if _, err := simulate.Files(goroot, 24, "linux", "amd64"); err == nil || !strings.Contains(err.Error(), "time_fake.go") {
		t.Error(err)
	}
}

func TestSimulationOnNewerGoDependsOnSelfTest(t *testing.T) {
	p, err := findProject(".")
	if err != nil || minorVersion(p.env.GOVERSION) < 25 {
		t.Skip("this Go lacks anchors that every newer one has", err)
	}
	p.simulated, p.env.GOVERSION = true, "go1.99"
	std := map[string]string{}
	if err := p.patchGo(std); err != nil {
		t.Fatal(err)
	}
	if passes, _ := os.ReadDir(filepath.Join(p.gopath(), "self-test")); len(passes) != 1 {
		t.Error("the pass was not remembered")
	}
	delete(std, filepath.Join(p.goroot(), "src/crypto/rand/zz_peerscope.go"))
	if err := p.selfTest(std); err == nil || !strings.Contains(err.Error(), "cannot simulate: go1.99 failed the self-test (two runs of one seed") {
		t.Error("with a source of randomness that the seed does not control:", err)
	}
}

func TestImportsAreCompiledOnceForTheRewriterAndTheBuild(t *testing.T) {
	f := &fixture{t: t, dir: "testdata/gob", out: t.TempDir(), options: options{simulated: true, patterns: []string{"."}}}
	if p, _ := findProject(f.dir); p.isGoDownloaded() {
		t.Skip("the build reaches a downloaded Go through a link")
	}
	f.rewrite()
	built := strings.TrimSpace(f.output(f.env, "list", "-export", "-f={{.Export}}", "testing"))
	read, _ := os.ReadFile(filepath.Join(f.out, "exports.json"))
	if built == "" || !strings.Contains(string(read), built) {
		t.Errorf("the rewriter has not read %q", built)
	}

	stock := &fixture{t: t, dir: f.dir, out: t.TempDir(), options: f.options}
	stock.options.hasBuildFlags = true
	stock.rewrite()
	rewritten := func(f *fixture) []string {
		src, err := os.ReadFile(filepath.Join(f.out, "_src", "streams_test.go"))
		if err != nil {
			t.Fatal(err)
		}
		return strings.Split(string(src), "\n")
	}
	expectSameItems(t, "rewritten line", rewritten(f), rewritten(stock))
}
