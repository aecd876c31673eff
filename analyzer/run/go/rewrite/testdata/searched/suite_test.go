// Tests of several kinds in one package, for .ci/go-search.
package searched

import (
	"log"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func countTwice(add func(*atomic.Int32)) int32 {
	var total atomic.Int32
	var group sync.WaitGroup
	for range 2 {
		group.Add(1)
		go func() {
			defer group.Done()
			add(&total)
		}()
	}
	group.Wait()
	return total.Load()
}

func TestSuiteCounts(t *testing.T) {
	t.Run("atomically", func(t *testing.T) {
		if countTwice(func(n *atomic.Int32) { n.Add(1) }) != 2 {
			t.Fatal("lost")
		}
	})
	t.Run("in two steps", func(t *testing.T) {
		if countTwice(func(n *atomic.Int32) { n.Store(n.Load() + 1) }) != 2 {
			t.Fatal("lost")
		}
	})
}

func TestSuiteIsBroken(t *testing.T) { t.Fatal("always") }

func TestSuiteIsSequential(t *testing.T) {}

func TestSuiteNeverEnds(t *testing.T) {
	for testing.Short() {
		runtime.Gosched()
	}
}

// The second step fails by itself, which is no fault of the test.
func TestSuiteHasSteps(t *testing.T) {
	var total int32
	t.Run("first", func(t *testing.T) { total = countTwice(func(n *atomic.Int32) { n.Add(1) }) })
	t.Run("second", func(t *testing.T) {
		if total != 2 {
			t.Fatal("the first step has not run")
		}
	})
}

type callerOfLog struct{ file string }

func (c *callerOfLog) Write(text []byte) (int, error) {
	_, c.file, _, _ = runtime.Caller(3)
	return len(text), nil
}

// The recorder adds frames to an indirect call of package log.
func TestSuiteCountsFrames(t *testing.T) {
	var caller callerOfLog
	write := log.New(&caller, "", 0).Print
	write("here")
	if !strings.HasSuffix(caller.file, "suite_test.go") {
		t.Fatal(caller.file)
	}
}

func TestCauseMapOrder(t *testing.T) {
	var keys []string
	for key := range map[string]bool{"a": true, "b": true} {
		keys = append(keys, key)
	}
	if keys[0] != "a" {
		t.Fatal(keys)
	}
}

func TestCausePause(t *testing.T) {
	var isDone atomic.Bool
	go func() { isDone.Store(true) }()
	time.Sleep(20 * time.Millisecond)
	if !isDone.Load() {
		t.Fatal("not done")
	}
}

var isMetric = true

func TestCauseDefaultUnit(t *testing.T) {
	if !isMetric {
		t.Fatal("miles")
	}
}

func TestCauseOtherUnit(t *testing.T) { isMetric = false }
