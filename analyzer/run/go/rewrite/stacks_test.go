package main

import (
	"runtime"
	"strings"
	"testing"
)

// The test waits until the trace has its stacks, so a slow machine cannot fail it.
var stuckProject = map[string]string{
	"go.mod":     "module m\ngo 1.22\nrequire example.com/lib v0.0.0\nreplace example.com/lib => ./lib\n",
	"lib/go.mod": "module example.com/lib\ngo 1.22\n",
	"lib/lib.go": blockingLibrary,
	"m_test.go": `package m
import ("bytes"; "io"; "os"; "testing"; "time"; "example.com/lib")
func wait(reply chan int, password string) { <-reply }
func ask() {
	wait(make(chan int), "hunter" + os.Getenv("HOME")) // caller
}
func TestStuck(t *testing.T) {
	go ask()
	go func() {
		pipe, _ := io.Pipe()
		io.ReadAll(pipe) // reads
	}()
	go func() {
		time.Sleep(time.Millisecond)
		lib.Block(func() { // blocks
			lib.Block(nil)
		})
	}()
	for isRecorded := false; !isRecorded; time.Sleep(200 * time.Millisecond) {
		trace, _ := os.ReadFile(os.Getenv("PEERSCOPE_TRACE"))
		isRecorded = bytes.Contains(trace, []byte("wait_since")) && bytes.Contains(trace, []byte("lib.Block")) &&
			bytes.Contains(trace, []byte("io.ReadAll"))
	}
}
func TestParallel(t *testing.T) {
	last := make(chan bool)
	t.Run("slow", func(t *testing.T) { t.Parallel(); <-last })
	t.Run("quick", func(t *testing.T) { t.Parallel(); close(last) })
	make(chan bool, 1) <- true // An event of the parent ends its wait for the second subtest.
}`,
}

// The goroutine that Block starts has the profiler label of its caller, and a line of the user's.
const blockingLibrary = `package lib
var Never = make(chan int)
func Block(job func()) {
	if job != nil {
		go job()
	}
	<-Never
}`

func TestQuietGoroutinesGetTheirStacks(t *testing.T) {
	if minorVersion(runtime.Version()) < 23 {
		t.Skip("needs Go 1.23")
	}
	f := &fixture{t: t, dir: writeSources(t, t.TempDir(), stuckProject)}
	for _, simulated := range []bool{false, true} {
		run := tracedBinaryOf(t, f.dir, options{simulated: simulated})
		out, trace := run("PEERSCOPE_SEED=1", "-test.timeout=1m", "-test.parallel=2")
		events, meta := readTrace(t, trace)
		stacks := ""
		for key, value := range meta {
			if strings.HasPrefix(key, "stacks_") {
				stacks += value + "\n"
			}
		}
		for _, expected := range []string{
			"lines:" + f.lineOf("m_test.go", "<-reply") + "," + f.lineOf("m_test.go", "// caller") + ",wait_since",
			"lines:" + f.lineOf("m_test.go", "// blocks") + ",blocked_in:lib.Block",
			"lines:" + f.lineOf("m_test.go", "// reads") + ",blocked_in:io.ReadAll",
		} {
			if !strings.Contains(stacks, expected) {
				t.Errorf("simulated: %t; no %q in\n%s%s", simulated, expected, stacks, out)
			}
		}
		if strings.Contains(stacks, "hunter") {
			t.Errorf("a stack has an argument: %s", stacks)
		}
		// The parent waits for the first subtest too, although it has not started that one last.
		expectEvents(t, events, 1, traceEvent{"kind": "task.joined", "src": f.lineOf("m_test.go", `"slow"`)})
	}
}
