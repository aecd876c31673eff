package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"testing"
)

func TestDaemonsRunInsideTheTest(t *testing.T) {
	if minorVersion(runtime.Version()) < 22 {
		t.Skip("a simulation needs Go 1.22")
	}
	f := &fixture{t: t, dir: "testdata/daemons", out: t.TempDir()}
	var err error
	if f.env, _, err = prepare(f.dir, f.dir, f.out, "../rt", options{simulated: true}); err != nil {
		t.Fatal(err)
	}
	binary := filepath.Join(t.TempDir(), "service.test")
	if out := f.output(f.env, "test", "-c", "-o", binary, "./service"); out != "" {
		t.Fatal(out)
	}
	run := func(tests, want string) []traceEvent {
		path := filepath.Join(t.TempDir(), "trace.pscope")
		command := exec.Command(binary, "-test.timeout=0", "-test.run="+tests)
		command.Env = append(os.Environ(), "PEERSCOPE_SEED=7", "PEERSCOPE_TRACE="+path)
		if out, _ := command.CombinedOutput(); !strings.Contains(string(out), want) {
			t.Fatalf("%s: expected %q in:\n%s", tests, want, out)
		}
		return readEvents(t, path)
	}

	events := run("Hosted", "PASS")
	expectEvents(t, events, 0, traceEvent{"topic": "coverage"})
	expectEvents(t, events, 1, traceEvent{"kind": "process.end"})
	expectEvents(t, events, 1, traceEvent{"topic": "panic", "src": f.lineOf("service/service.go", `panic("`)})
	if !reflect.DeepEqual(events, run("Hosted", "panic: on request")) {
		t.Error("two runs of one seed differ")
	}
	run("Memory", "cannot simulate: TestMemory measures the memory of a daemon")
	run("OtherProgram", "cannot simulate: the program starts a child process")
}

func TestDaemonOfAPlainBuildIsAGap(t *testing.T) {
	f := newFixture(t, writeSources(t, t.TempDir(), map[string]string{
		"go.mod": "module m\ngo 1.22\n",
		"m.go": `package main
import ("os"; "os/exec")
func InitDaemon() {}
func main() {
	for _, program := range []string{os.Args[0], "true", "true"} {
		if cmd := exec.Command(program, "daemon"); len(os.Args) == 1 {
			cmd.Env = []string{}
			if err := cmd.Start(); err != nil { panic(err) }
			cmd.Wait()
		}
	}
}`,
	}))
	_, events := f.trace("run", ".")
	expectGaps(t, events, "the peers, because `true` was built without Peerscope")
}
