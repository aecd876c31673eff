package rt

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// startProcess begins a trace as a new process would. The result ends that process.
func startProcess(t *testing.T, path, run string) (file traceFile, end func()) {
	t.Setenv(parentEnv, "") // A new recorder sets it.
	t.Setenv("PEERSCOPE_RUN", run)
	file = newRecorder(path).file
	return file, func() {
		syscall.Munmap(file.mapped)
		syscall.Close(file.fd)
	}
}

func TestARecorderKeepsTheTracesOfItsOwnRunOnly(t *testing.T) {
	folder := t.TempDir()
	for _, step := range []struct {
		run   string
		files int
	}{{"", 1}, {"", 1}, {"run-12", 1}, {"run-1", 1}, {"run-1", 2}, {"run-1", 3}, {"run-2", 3}} {
		_, end := startProcess(t, filepath.Join(folder, "trace.pscope"), step.run)
		end()
		if files, _ := os.ReadDir(folder); len(files) != step.files {
			t.Fatalf("run %q leaves %d files, expected %d", step.run, len(files), step.files)
		}
	}
}

func TestAFileThatIsNoTraceIsKept(t *testing.T) {
	path := filepath.Join(t.TempDir(), "notes.txt")
	if err := os.WriteFile(path, []byte("my notes"), 0o600); err != nil {
		t.Fatal(err)
	}
	var file traceFile
	if err := file.create(path, ""); err == nil || !strings.Contains(err.Error(), "not a trace") {
		t.Fatalf("expected a refusal, got %v", err)
	}
	if text, _ := os.ReadFile(path); string(text) != "my notes" {
		t.Fatalf("the file now has %q", text)
	}
}

func TestProcessesThatShareAPathKeepEachOthersTraces(t *testing.T) {
	for _, c := range []struct {
		name       string
		isRunning  bool          // The second process, when the first restarts.
		modifiedIn time.Duration // Its file.
		keptAs     string        // The first trace, with %d for the process id.
	}{
		{"a sibling is running", true, -time.Hour, "run.pscope"},
		{"all are down", false, time.Hour, "run.%d.2.pscope"},
		{"the sibling is of an older run", false, -time.Hour, ""},
	} {
		folder := t.TempDir()
		path := filepath.Join(folder, "run.pscope")
		_, endFirst := startProcess(t, path, "")
		second, endSecond := startProcess(t, path, "")
		endFirst()
		if c.isRunning {
			defer endSecond()
		} else {
			endSecond()
		}
		modified := time.Now().Add(c.modifiedIn)
		os.Chtimes(second.path, modified, modified)
		first, _ := os.ReadFile(path)

		_, endThird := startProcess(t, path, "")
		endThird()
		keptAs := ""
		files, _ := os.ReadDir(folder)
		for _, file := range files {
			if content, _ := os.ReadFile(filepath.Join(folder, file.Name())); string(content) == string(first) {
				keptAs = file.Name()
			}
		}
		if want := strings.Replace(c.keptAs, "%d", fmt.Sprint(os.Getpid()), 1); keptAs != want {
			t.Errorf("%s: the first trace is kept as %q, expected %q", c.name, keptAs, want)
		}
	}
}

func TestSiblingsAddOneOrTwoNumbers(t *testing.T) {
	for name, want := range map[string]bool{
		"run.47.pscope": true, "run.47.2.pscope": true, "run.pscope": false, "run..pscope": false, "run.47": false,
		"run.4x7.pscope": false, "run.47.2.3.pscope": false, "rerun.47.pscope": false,
	} {
		if isSibling(name, "run.pscope") != want {
			t.Errorf("%s: expected %v", name, want)
		}
	}
}
