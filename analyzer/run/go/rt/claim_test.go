package rt

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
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

func TestAnEarlierRunIsMovedIntoAFolder(t *testing.T) {
	folder := t.TempDir()
	for _, step := range []struct {
		run              string
		current, earlier int
	}{{"", 1, 0}, {"", 1, 1}, {"run-12", 1, 2}, {"run-1", 1, 3}, {"run-1", 2, 3}, {"run-1", 3, 3}, {"run-2", 1, 6}} {
		_, end := startProcess(t, filepath.Join(folder, "trace.pscope"), step.run)
		end()
		current, _ := filepath.Glob(filepath.Join(folder, "*.pscope"))
		earlier := earlierFiles(filepath.Join(folder, "trace.earlier"))
		if len(current) != step.current || len(earlier) != step.earlier {
			t.Fatalf("%+v: the files are %v and %v", step, current, earlier)
		}
	}
}

func TestOnlyTheOldestRunsOfAFullFolderAreDeleted(t *testing.T) {
	folder := t.TempDir()
	for run := 1; run <= 11; run++ {
		for _, name := range []string{"%d.pscope", "%d.4711.pscope"} {
			os.WriteFile(filepath.Join(folder, fmt.Sprintf(name, run)), make([]byte, 5), 0o600)
		}
	}
	for _, c := range []struct{ maxBytes, oldest int }{{110, 1}, {85, 4}, {0, 7}} {
		pruneEarlier(folder, int64(c.maxBytes))
		if files := earlierFiles(folder); files[0].run != c.oldest || len(files) != 2*(12-c.oldest) {
			t.Errorf("%+v: the files are %v", c, files)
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
		name      string
		isRunning bool   // The second process, when the first restarts.
		keptAs    string // The first trace.
	}{
		{"a sibling is running", true, "run.pscope"},
		{"all are down", false, "run.earlier/1.pscope"},
	} {
		folder := t.TempDir()
		path := filepath.Join(folder, "run.pscope")
		_, endFirst := startProcess(t, path, "")
		_, endSecond := startProcess(t, path, "")
		endFirst()
		if c.isRunning {
			defer endSecond()
		} else {
			endSecond()
		}
		first, _ := os.ReadFile(path)

		_, endThird := startProcess(t, path, "")
		endThird()
		if kept, _ := os.ReadFile(filepath.Join(folder, c.keptAs)); string(kept) != string(first) {
			t.Errorf("%s: the first trace is not kept as %s", c.name, c.keptAs)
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
