//go:build go1.22

package main

import (
	"archive/zip"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Each function loses an update if two calls overlap, except for Spin.
const racyLibrary = `package lib
import ("sync"; "sync/atomic")
type Counter struct { sync.Mutex; N int32; gate int32; box chan int32 }
func New() *Counter { c := &Counter{box: make(chan int32, 1)}; c.box <- 0; return c }
func (c *Counter) Locked() { c.Lock(); n := c.N; c.Unlock(); c.Lock(); c.N = n + 1; c.Unlock() }
func (c *Counter) Atomic() { atomic.StoreInt32(&c.N, atomic.LoadInt32(&c.N)+1) }
func (c *Counter) Channel() { <-c.box; n := c.N; c.box<-0; _, _ = <-c.box; c.N = n + 1; select { case c.box <- int32(len("")+int(n)): } }
func (c *Counter) Spin() { for !atomic.CompareAndSwapInt32(&c.gate, 0, 1) {}; c.N++; atomic.StoreInt32(&c.gate, 0) }
`

const racyLibraryTest = `package app
import ("testing"; "example.com/lib")
func twice(t *testing.T, add func(*lib.Counter)) {
	for i := 0; i < 20; i++ {
		c, done := lib.New(), make(chan bool)
		for j := 0; j < 2; j++ { go func() { add(c); done <- true }() }
		<-done; <-done
		if c.N != 2 { t.Fatal("lost") }
	}
}
func TestLocked(t *testing.T) { twice(t, (*lib.Counter).Locked) }
func TestAtomic(t *testing.T) { twice(t, (*lib.Counter).Atomic) }
func TestChannel(t *testing.T) { twice(t, (*lib.Counter).Channel) }
func TestSpin(t *testing.T) { twice(t, (*lib.Counter).Spin) }
`

func TestDependenciesHavePreemptionPoints(t *testing.T) {
	skipIfShort(t)
	const goMod, libMod = "module example.com/app\ngo 1.22\nrequire example.com/lib v1.0.0\n", "module example.com/lib\ngo 1.12\n"
	for layout, c := range map[string]struct {
		files map[string]string
		src   string
	}{
		"replace":   {map[string]string{"app/go.mod": goMod + "replace example.com/lib => ../lib\n", "lib/go.mod": libMod, "lib/lib.go": racyLibrary}, "../lib/lib.go:5"},
		"workspace": {map[string]string{"app/go.work": "go 1.22\nuse .\nreplace example.com/lib => ../lib\n", "lib/go.mod": libMod, "lib/lib.go": racyLibrary}, "../lib/lib.go:5"},
		"vendor": {map[string]string{"app/vendor/modules.txt": "# example.com/lib v1.0.0\n## explicit\nexample.com/lib\n", "app/vendor/example.com/lib/lib.go": racyLibrary},
			"vendor/example.com/lib/lib.go:5"},
		"named": {nil, "example.com/lib@v1.0.0/lib.go:5"},
	} {
		t.Run(layout, func(t *testing.T) {
			root := writeSources(t, t.TempDir(), map[string]string{"app/go.mod": goMod, "app/a_test.go": racyLibraryTest,
				"plan": "peerscope-plan 1 1\neffect=preempt\tpoint=lock\neffect=preempt\tpoint=sync\neffect=preempt\tpoint=channel\n"})
			dir, chosen := filepath.Join(writeSources(t, root, c.files), "app"), options{simulated: true}
			if layout == "named" {
				downloadLibrary(t, root)
				chosen.overrides = map[string]string{dependenciesKey: "example.com/typo"}
				if _, _, err := prepare(dir, dir, t.TempDir(), "../rt", chosen); err == nil || !strings.Contains(err.Error(), `"example.com/typo"`) {
					t.Error("an unknown module:", err)
				}
				chosen.overrides[dependenciesKey] = "example.com/lib"
			}
			run := binaryOf(t, dir, chosen)
			out, events := run("PEERSCOPE_SEED=1")
			if out != "PASS\n" || strings.Contains(fmt.Sprint(events), "lib.go") {
				t.Error("without a plan, the tests fail or the library records events:", out)
			}
			out, events = run("PEERSCOPE_SEED=1 PEERSCOPE_PLAN="+filepath.Join(root, "plan"), "-test.v")
			if strings.Count(out, "--- FAIL") != 3 || !strings.Contains(out, "--- PASS: TestSpin") || !strings.Contains(fmt.Sprint(events), "src:"+c.src) {
				t.Errorf("expected three failures, and a preemption at %s:\n%s", c.src, out)
			}
		})
	}
}

func TestMutexesOfGoDeadlockAreRecorded(t *testing.T) {
	root := writeSources(t, t.TempDir(), map[string]string{
		"lib/go.mod": "module example.com/go-deadlock\ngo 1.21\n",
		"lib/lib.go": `package deadlock
			import "sync"
			var Calls int
			type RWMutex struct{ mu sync.RWMutex }
			func (m *RWMutex) Lock()    { Calls++; m.mu.Lock() }
			func (m *RWMutex) Unlock()  { m.mu.Unlock() }
			func (m *RWMutex) RLock()   { m.mu.RLock() }
			func (m *RWMutex) RUnlock() { m.mu.RUnlock() }
			func (m *RWMutex) RLocker() sync.Locker { return m.mu.RLocker() }`,
		"app/go.mod": "module app\ngo 1.21\nrequire example.com/go-deadlock v1.0.0\nreplace example.com/go-deadlock => ../lib\n",
		"app/main.go": `package main
			import ("sync"; "example.com/go-deadlock")
			func main() {
				var mu deadlock.RWMutex
				ready := sync.NewCond(&mu)
				mu.Lock()
				go func() { mu.RLock(); ready.Signal(); mu.RUnlock() }()
				ready.Wait()
				mu.Unlock()
				println(deadlock.Calls)
			}`,
	})
	events := newFixture(t, filepath.Join(root, "app")).sameOutput()
	expectEvents(t, events, 2, traceEvent{"kind": "lock.acquire", "mode": "exclusive"})
	expectEvents(t, events, 2, traceEvent{"kind": "lock.release", "mode": "exclusive"})
	expectEvents(t, events, 1, traceEvent{"kind": "lock.release", "mode": "shared"})
}

func TestADependencyMayUseTheTypesOfTheProject(t *testing.T) {
	root := writeSources(t, t.TempDir(), map[string]string{
		"lib/go.mod":      "module example.com/lib\ngo 1.21\n",
		"lib/lib.go":      "package lib\nimport \"example.com/lib/inner\"\nvar Register = inner.Register\n",
		"lib/inner/a.go":  "package inner\nimport \"app/server\"\nfunc Register(s *server.Server) { s.Names++ }\n",
		"app/go.mod":      "module app\ngo 1.21\nrequire example.com/lib v1.0.0\nreplace example.com/lib => ../lib\n",
		"app/server/a.go": "package server\nimport \"sync\"\ntype Server struct { sync.Mutex; Names int }\n",
		"app/main.go": `package main
			import ("app/server"; "example.com/lib")
			func main() {
				var s server.Server
				s.Lock()
				lib.Register(&s)
				s.Unlock()
				println(s.Names)
			}`,
	})
	events := newFixture(t, filepath.Join(root, "app")).sameOutput()
	expectEvents(t, events, 1, traceEvent{"kind": "lock.acquire"})
}

// downloadLibrary puts a module without a go.mod into a new module cache, from a proxy that is a directory.
func downloadLibrary(t *testing.T, root string) {
	const version = "proxy/example.com/lib/@v/v1.0.0"
	var archive strings.Builder
	writer := zip.NewWriter(&archive)
	file, _ := writer.Create("example.com/lib@v1.0.0/lib.go")
	file.Write([]byte(racyLibrary))
	writer.Close()
	writeSources(t, root, map[string]string{version + ".zip": archive.String(), version + ".mod": "module example.com/lib\n", version + ".info": `{"Version":"v1.0.0"}`})
	for name, value := range map[string]string{"GOMODCACHE": root + "/cache", "GOPROXY": "file://" + root + "/proxy", "GOSUMDB": "off", "GOFLAGS": "-modcacherw"} {
		t.Setenv(name, value)
	}
	if _, err := goCommand(root+"/app", "mod", "tidy"); err != nil {
		t.Fatal(err)
	}
}

func TestEditOfAReplacedModuleIsNoticed(t *testing.T) {
	root, out := t.TempDir(), t.TempDir()
	for _, method := range []string{"Locked", "Renamed"} {
		writeSources(t, root, map[string]string{
			"app/go.mod": "module app\ngo 1.22\nrequire example.com/lib v1.0.0\nreplace example.com/lib => ../lib\n",
			"app/a.go":   "package app\nimport _ \"example.com/lib\"\n",
			"lib/go.mod": "module example.com/lib\n",
			"lib/lib.go": strings.Replace(racyLibrary, "Locked", method, 1),
		})
		if _, _, err := prepare(root+"/app", root+"/app", out, "../rt", options{simulated: true}); err != nil {
			t.Fatal(err)
		}
		if copied, _ := os.ReadFile(filepath.Join(out, "_src", root, "lib/lib.go")); !strings.Contains(string(copied), method) {
			t.Errorf("the overlay lacks %s:\n%s", method, copied)
		}
	}
}
