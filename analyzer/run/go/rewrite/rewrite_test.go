package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// fixture is a program and the environment that builds it with tracing.
type fixture struct {
	t        testing.TB
	dir, out string
	env      []string
	options  options
}

// skipIfShort marks a slow test, such as one that compiles the standard library again for -race.
func skipIfShort(t *testing.T) {
	if t.Helper(); testing.Short() {
		t.Skip("slow; .ci/long runs it")
	}
}

func newFixture(t testing.TB, dir string) *fixture {
	f := &fixture{t: t, dir: dir, out: filepath.Join(t.TempDir(), "with space")}
	f.rewrite()
	return f
}

func (f *fixture) rewrite() {
	f.t.Setenv("GO111MODULE", "")
	var err error
	if f.env, _, err = prepare(f.dir, f.dir, f.out, "../rt", f.options); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) output(env []string, args ...string) string {
	command := exec.Command("go", args...)
	command.Dir = f.dir
	command.Env = append(command.Environ(), env...)
	out, _ := command.CombinedOutput()
	return string(out)
}

func (f *fixture) trace(args ...string) (string, []traceEvent) {
	path := filepath.Join(f.t.TempDir(), "trace.pscope")
	out := f.output(append(f.env, "PEERSCOPE_TRACE="+path), args...)
	f.t.Log(out)
	return out, readEvents(f.t, path)
}

// sameOutput runs the program with and without tracing.
func (f *fixture) sameOutput() []traceEvent {
	traced, events := f.trace("run", ".")
	if plain := f.output(nil, "run", "."); traced != plain {
		f.t.Errorf("the output without tracing differs:\n%s", plain)
	}
	return events
}

func (f *fixture) lineOf(name, text string) string {
	src, _ := os.ReadFile(filepath.Join(f.dir, name))
	before, _, _ := strings.Cut(string(src), text)
	return fmt.Sprintf("%s:%d", name, strings.Count(before, "\n")+1)
}

func writeSources(t *testing.T, dir string, files map[string]string) string {
	for name, content := range files {
		if err := writeIfChanged(filepath.Join(dir, name), []byte(content)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestSemanticsAreUnchanged(t *testing.T) {
	f := newFixture(t, "testdata/tricky")
	events := f.sameOutput()
	expectEvents(t, events, 0, traceEvent{"topic": "coverage"})
	expectEvents(t, events, 6, traceEvent{"kind": "lock.acquire"})
	expectEvents(t, events, 6, traceEvent{"kind": "lock.release"})
	for _, pattern := range []traceEvent{
		{"kind": "cond.wake", "seq": "1", "src": f.lineOf("main.go", "cond.Wait()")},
		{"kind": "chan.new", "external": "true"},
		{"kind": "chan.sent", "outcome": "closed"},
		{"kind": "group.pass"},
		{"kind": "once.pass"},
		{"kind": "timer.fire"},
		{"kind": "sleep", "for": "1000000"},
		{"msg": "    7% <main.loud> [len 1] \uFFFD", "src": f.lineOf("main.go", `DPrintf("`)},
		{"kind": "process.end", "how": "exit 3"},
	} {
		expectEvents(t, events, 1, pattern)
	}
}

func TestGenericsAndPerIterationVariables(t *testing.T) {
	events := newFixture(t, "testdata/modern").sameOutput()
	expectEvents(t, events, 2, traceEvent{"kind": "task.spawn"})
	expectEvents(t, events, 5, traceEvent{"kind": "chan.received"})
}

func TestPackageThatCannotBeRewrittenRunsWithGap(t *testing.T) {
	expectEvents(t, newFixture(t, "testdata/fallback").sameOutput(), 1, traceEvent{"topic": "coverage"})
}

func TestTestsAreRecorded(t *testing.T) {
	f := newFixture(t, "testdata/suite")
	out, events := f.trace("test", "-run", "Fails|Skips", "-count=2")
	expectEvents(t, events, 2, traceEvent{"verdict": "skip"})
	expectEvents(t, events, 2, traceEvent{"kind": "task.end", "src": f.lineOf("suite_test.go", "new(sync.Mutex)")})
	line := f.lineOf("suite_test.go", "t.Fatalf")
	expectEvents(t, events, 2, traceEvent{"kind": "test.end", "verdict": "fail", "why": "got 2", "src": line})
	expectEvents(t, events, 1, traceEvent{"kind": "process.end", "how": "exit 1"})
	if !strings.Contains(out, line+": got 2") {
		t.Error("the failure is printed with another line")
	}

	_, events = f.trace("test", "-run", "Panics")
	expectEvents(t, events, 1, traceEvent{"how": "panic: boom", "src": f.lineOf("suite_test.go", "boom")})

	_, events = f.trace("test", "-cover", "-run", "Skips")
	expectEvents(t, events, 1, traceEvent{"topic": "coverage"})

	_, events = f.trace("test", "-run", "Killed")
	expectEvents(t, events, 1, traceEvent{"kind": "test.end", "why": "last line"})
	expectEvents(t, events, 0, traceEvent{"kind": "process.end"})

	out, events = f.trace("test", "-run", "QuitWhileBlocked")
	if !strings.Contains(out, "SIGQUIT: quit") {
		t.Error("Go's own handler of SIGQUIT did not run")
	}
	expectEvents(t, events, 1, traceEvent{"msg": "quitting"})
	for text, kind := range map[string]string{"int { select {} }": "chan.recv", "<-never": "chan.recv", "once.Do(nil)": "lock.wait", "go once.Do": "lock.acquire"} {
		expectEvents(t, events, 1, traceEvent{"kind": kind, "src": f.lineOf("suite_test.go", text)})
	}

	_, events = f.trace("test", "-run", "DebugLines|ReusedAddresses")
	for _, text := range []string{"line a", "line b", "line c", "line d"} {
		expectEvents(t, events, 2, traceEvent{"msg": text, "src": f.lineOf("suite_test.go", text)})
	}
	expectEvents(t, events, 1, traceEvent{"msg": "S1 has term 5"})
	expectEvents(t, events, 1, traceEvent{"msg": "has 2 votes"})
	expectEvents(t, events, 20, traceEvent{"kind": "lock.new"})
}

func TestRaceDetectorIsUnaffected(t *testing.T) {
	skipIfShort(t)
	f := newFixture(t, "testdata/suite")
	if out, _ := f.trace("test", "-race", "-run", "Race"); !strings.Contains(out, "DATA RACE") || !strings.Contains(out, f.lineOf("suite_test.go", "shared++")) {
		t.Error("the planted race was not found")
	}
	out, _ := f.trace("test", "-race", "-run", "SendBesideClose")
	for _, code := range []string{"results <- 77", "close(results)"} {
		if !strings.Contains(out, f.lineOf("suite_test.go", code)+" +0x") {
			t.Errorf("the race report lacks the line of `%s`:\n%s", code, out)
		}
	}
	out, events := f.trace("test", "-race", "-run", "Correct")
	if strings.Contains(out, "DATA RACE") {
		t.Error("a correct program has a race")
	}
	expectEvents(t, events, 1, traceEvent{"verdict": "pass"})
	balance := map[[2]string]int{}
	for _, e := range events {
		balance[[2]string{e["chan"], e["seq"]}] += map[string]int{"chan.sent": 1, "chan.received": -1}[e["kind"]]
	}
	for value, n := range balance {
		if n != 0 {
			t.Errorf("value %s of channel %s is unpaired", value[1], value[0])
		}
	}
}

func TestGoStatementsWithBuiltins(t *testing.T) {
	_, events := newFixture(t, writeSources(t, t.TempDir(), map[string]string{
		"go.mod": "module m\ngo 1.15\n",
		"m.go":   "package main\nfunc main() { c := make(chan int); go println()\ngo close(\nc,\n)\ngo (panic)(<-c + 7)\nselect {} }",
	})).trace("run", ".")
	expectEvents(t, events, 0, traceEvent{"topic": "coverage"})
	expectEvents(t, events, 1, traceEvent{"kind": "task.spawn", "name": "close@m.go:3"})
	expectEvents(t, events, 1, traceEvent{"kind": "chan.close"})
	expectEvents(t, events, 1, traceEvent{"kind": "task.end", "how": "panic: 7", "src": "m.go:6"})
}

func TestLayouts(t *testing.T) {
	const library = "package lib\nfunc F() {}\n"
	program := func(path string) string {
		return fmt.Sprintf("package main\nimport %q\nfunc main(){c:=make(chan int,1);select{case c<-1:};select{case<-c:lib.F()};close(c)}", path)
	}
	for name, files := range map[string]map[string]string{
		"relative imports": {"app/main.go": program("../lib"), "lib/lib.go": library},
		"workspace": {
			"go.work":     "go 1.21\nuse ./app\nuse ./lib\n",
			"app/go.mod":  "module app\ngo 1.21\n",
			"app/main.go": program("lib"),
			"lib/go.mod":  "module lib\ngo 1.21\n",
			"lib/lib.go":  library,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("GOPROXY", "off")
			f := newFixture(t, filepath.Join(writeSources(t, t.TempDir(), files), "app"))
			expectEvents(t, f.sameOutput(), 1, traceEvent{"kind": "chan.close"})
		})
	}
}

func TestGopathWithUnrelatedRelativeImports(t *testing.T) {
	dir := writeSources(t, t.TempDir(), map[string]string{
		"src/app/main.go":   "package main\nimport \"lib\"\nfunc main() { lib.F() }",
		"src/lib/lib.go":    "package lib\nfunc F() { close(make(chan int)) }",
		"src/other/main.go": "package main\nimport \"../lib\"\nfunc main() { lib.F() }",
	})
	t.Setenv("GOPATH", dir)
	expectEvents(t, newFixture(t, filepath.Join(dir, "src/app")).sameOutput(), 1, traceEvent{"kind": "chan.close"})
}

func TestVendoredModule(t *testing.T) {
	skipIfShort(t)
	for _, version := range []string{"1.15", "1.21"} {
		f := newFixture(t, writeSources(t, t.TempDir(), map[string]string{
			"go.mod":                        "module m\ngo " + version + "\nrequire example.com/lib v1.0.0\n",
			"vendor/modules.txt":            "# example.com/lib v1.0.0\n## explicit\nexample.com/lib\n",
			"vendor/example.com/lib/lib.go": "package lib\nconst N = 7",
			"m_test.go":                     "package m\nimport (\"testing\"; \"example.com/lib\")\nfunc TestM(t *testing.T) { c := make(chan int, lib.N); close(c)\nclose(c) }",
		}))
		out, events := f.trace("test", "./...")
		if strings.Contains(out, "m/vendor [build failed]") {
			t.Error("the runtime does not pass go vet")
		}
		expectEvents(t, events, 1, traceEvent{"kind": "chan.new", "capacity": "7"})
		expectEvents(t, events, 1, traceEvent{"topic": "panic", "src": "m_test.go:4"})
	}
}

func TestBuildTagsSelectFiles(t *testing.T) {
	f := newFixture(t, writeSources(t, t.TempDir(), map[string]string{
		"go.mod": "module m\ngo 1.15\n",
		"m.go":   "//go:build a && b\n\npackage main\nfunc main() { close(make(chan int)) }",
	}))
	t.Setenv("GOFLAGS", "-tags=a,b")
	f.rewrite()
	_, events := f.trace("run", "-tags", "a b", ".")
	expectEvents(t, events, 1, traceEvent{"kind": "chan.close"})
}

func TestErrorsOfTheUserAreKeptAndEditsAreNoticed(t *testing.T) {
	f := newFixture(t, writeSources(t, t.TempDir(), map[string]string{"go.mod": "module m\ngo 1.15\n"}))
	for statement, message := range map[string]string{
		`missing()`:          "undefined: missing",
		`var _ any`:          "requires go1.18",
		`t.Fatalf("%d", "")`: "wrong type string",
	} {
		writeSources(t, f.dir, map[string]string{"m_test.go": "package m\nimport \"testing\"\nfunc TestM(t *testing.T) {" + statement + "}"})
		f.rewrite()
		if out := f.output(f.env, "test"); !strings.Contains(out, "m_test.go:3") || !strings.Contains(out, message) {
			t.Errorf("expected %q, got:\n%s", message, out)
		}
	}
}
