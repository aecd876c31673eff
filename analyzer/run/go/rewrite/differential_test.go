package main

import (
	"fmt"
	"go/build"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// corpus reads a file in which a line "-- NAME --" starts each source file.
func corpus(t *testing.T, name string) map[string]string {
	text, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	marker, files := regexp.MustCompile(`(?m)^-- (\S+) --\n`), map[string]string{}
	contents := marker.Split(string(text), -1)[1:]
	for i, match := range marker.FindAllStringSubmatch(string(text), -1) {
		files[match[1]] = contents[i]
	}
	return files
}

// sameResults builds all programs of the module with and without tracing, and compares their output and exit status.
func (f *fixture) sameResults(t *testing.T) {
	plain, traced := t.TempDir(), t.TempDir()
	if out := f.output(nil, "build", "-o", plain, "./...") + f.output(f.env, "build", "-o", traced, "./..."); out != "" {
		t.Fatal(out)
	}
	programs, _ := os.ReadDir(plain)
	if len(programs) == 0 {
		t.Fatal("nothing was built")
	}
	for _, program := range programs {
		trace := filepath.Join(t.TempDir(), "trace.pscope")
		run := func(dir string) string {
			command := exec.Command(filepath.Join(dir, program.Name()))
			command.Env = append(command.Environ(), "PEERSCOPE_TRACE="+trace)
			out, err := command.Output()
			return fmt.Sprintf("%s(%v)", out, err)
		}
		if want, got := run(plain), run(traced); got != want {
			t.Errorf("%s: traced:\n%s\nuntraced:\n%s", program.Name(), got, want)
		}
		events := readEvents(t, trace)
		expectEvents(t, events, 0, traceEvent{"topic": "coverage"})
		expectEvents(t, events, 1, traceEvent{"kind": "process.end"})
	}
}

func TestTracedProgramsAreTheSame(t *testing.T) {
	skipIfShort(t)
	newest := len(build.Default.ReleaseTags)
	for _, language := range []int{15, newest} {
		t.Run(fmt.Sprint("go1.", language), func(t *testing.T) {
			files := corpus(t, "corpus.txt")
			files["go.mod"] = fmt.Sprintf("module m\n\ngo 1.%d\n", language)
			for name := range files {
				var needed int
				fmt.Sscanf(name, "go1.%d/", &needed)
				if needed > language || strings.HasPrefix(name, "cgo/") && !build.Default.CgoEnabled {
					delete(files, name)
				}
			}
			newFixture(t, writeSources(t, t.TempDir(), files)).sameResults(t)
		})
	}
}

func TestGopathUsesTheToolchainsLanguage(t *testing.T) {
	loop := "for i := 0; i < 2; i++"
	if len(build.Default.ReleaseTags) >= 22 {
		loop = "for range 2"
	}
	t.Setenv("GO111MODULE", "off")
	events := newFixture(t, writeSources(t, t.TempDir(), map[string]string{
		"m.go": "package main\nfunc main() { " + loop + " { close(make(chan int)) } }",
	})).sameOutput()
	expectEvents(t, events, 2, traceEvent{"kind": "chan.close"})
}

func TestAllModulesOfAWorkspaceAreTraced(t *testing.T) {
	t.Setenv("GOPROXY", "off")
	f := newFixture(t, filepath.Join(writeSources(t, t.TempDir(), map[string]string{
		"root/go.work":     "go 1.21\nuse ./app\nuse ../lib\n",
		"root/app/go.mod":  "module app\ngo 1.21\n",
		"root/app/main.go": "package main\nimport \"lib\"\nfunc main() { lib.F() }",
		"lib/go.mod":       "module lib\ngo 1.15\n",
		"lib/lib.go":       "package lib\nfunc F() { close(make(chan int)) }",
	}), "root"))
	_, events := f.trace("run", "./app")
	expectEvents(t, events, 1, traceEvent{"kind": "chan.close", "src": "../lib/lib.go:2"})
}

func TestLimitedAddressSpaceAndFullDisk(t *testing.T) {
	f := newFixture(t, writeSources(t, t.TempDir(), map[string]string{
		"go.mod": "module m\ngo 1.15\n",
		"m.go":   "package main\nfunc main() { close(make(chan int)) }",
	}))
	f.output(f.env, "build", "-o", "m", ".")
	run := func(limit string) (trace, out string) {
		trace = filepath.Join(t.TempDir(), "trace.pscope")
		command := exec.Command("sh", "-c", "ulimit "+limit+" && ./m")
		command.Dir, command.Env = f.dir, append(command.Environ(), "PEERSCOPE_TRACE="+trace)
		text, err := command.CombinedOutput()
		if err != nil {
			t.Errorf("ulimit %s: %v: %s", limit, err, text)
		}
		return trace, string(text)
	}
	trace, _ := run("-v 4000000")
	expectEvents(t, readEvents(t, trace), 1, traceEvent{"kind": "chan.close"})
	if info, _ := os.Stat(trace); info.Mode().Perm() != 0o600 {
		t.Errorf("the trace has mode %v", info.Mode())
	}
	trace, out := run("-f 1")
	if cause, _ := os.ReadFile(trace + ".error"); len(cause) == 0 || !strings.Contains(out, "cannot record to "+trace) {
		t.Errorf("no cause is given: %q", out)
	}
}

func TestAFullTraceTakesFailuresAndItsEnding(t *testing.T) {
	f := newFixture(t, writeSources(t, t.TempDir(), map[string]string{
		"go.mod": "module m\ngo 1.15\n",
		"m_test.go": `package m
import "testing"
func TestFills(t *testing.T) { for i := 0; i < 200000; i++ { close(make(chan int)) } }
func TestFails(t *testing.T) { t.Error("got 2") }
func TestPanics(t *testing.T) { go func() { panic("boom") }(); select {} }`,
	}))
	f.env = append(f.env, "PEERSCOPE_LIMIT=1MiB")
	out, events := f.trace("test")
	if strings.Count(out, "has reached its size limit") != 1 {
		t.Error("expected one warning")
	}
	expectEvents(t, events, 1, traceEvent{"kind": "test.begin"})
	expectEvents(t, events, 1, traceEvent{"kind": "log", "msg": "got 2", "src": "m_test.go:4"})
	expectEvents(t, events, 1, traceEvent{"kind": "test.end", "name": "TestFails", "verdict": "fail"})
	expectEvents(t, events, 1, traceEvent{"topic": "panic", "src": "m_test.go:5"})
	expectEvents(t, events, 1, traceEvent{"kind": "task.end", "how": "panic: boom"})
	expectEvents(t, events, 1, traceEvent{"kind": "process.end", "how": "panic"})
}

func TestManifestNamesTestsAndUntracedPackages(t *testing.T) {
	f := newFixture(t, writeSources(t, t.TempDir(), map[string]string{
		"go.mod":      "module m\ngo 1.15\n",
		"a/a_test.go": "package a\nimport \"testing\"\nfunc TestA(*testing.T) {}\nfunc Testable() {}",
		"b/b_test.go": "package b\nimport \"testing\"\nfunc TestB(*testing.T) { missing() }",
	}))
	manifest, _ := os.ReadFile(filepath.Join(f.out, "manifest.json"))
	if !regexp.MustCompile(`"m/a".*\["TestA"\],"untraced":"".*"m/b".*\["TestB"\],"untraced":".*undefined: missing`).Match(manifest) {
		t.Errorf("%s", manifest)
	}
}
