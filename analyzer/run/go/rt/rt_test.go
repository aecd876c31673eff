package rt

import (
	"runtime"
	"runtime/debug"
	"sync"
	"testing"
	"unsafe"
)

func TestGoroutineReservesTheStackOfItsPredecessor(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // A collection shrinks stacks.
	// Go starts a goroutine with the average stack of the last collection, which an earlier test may have made deep.
	runtime.GC()
	site := &Site{}
	run := func(body func()) {
		done := make(chan bool)
		go func(g *G) { g.Run(body); close(done) }(Go(site))
		<-done
	}
	reserved, deep := 0, []func(bool){frame8K}
	for i := 0; i < 100; i++ {
		run(func() {
			if stackSize() >= 16<<10 {
				reserved++
			}
			deep[0](false)
		})
	}
	if reserved < 90 {
		t.Errorf("%d of 100 goroutines started with a large stack", reserved)
	}
	for i := 0; i < 10*stackProbeRate; i++ {
		run(func() {})
	}
	if site.stackSize >= 16<<10 {
		t.Errorf("the estimate for shallow goroutines is still %d bytes", site.stackSize)
	}
}

func TestObjectsStayDistinctWhenAddressesAreReused(t *testing.T) {
	var objects objectTable[int]
	for i := 0; i < 2000; i++ {
		if i%20 == 0 {
			runtime.GC()
		}
		address := unsafe.Pointer(new([64]byte))
		o, isNew := objects.find(address)
		if !isNew || objects.lookup(address) != o {
			t.Fatalf("object %d was mistaken for another", i)
		}
		runtime.KeepAlive(address)
	}
}

var benchmarked sync.Mutex

func BenchmarkPlainMutex(b *testing.B) {
	for i := 0; i < b.N; i++ {
		benchmarked.Lock()
		benchmarked.Unlock()
	}
}

// BenchmarkTracedMutex runs the code that the rewriter generates for BenchmarkPlainMutex.
func BenchmarkTracedMutex(b *testing.B) {
	if !Enabled() {
		b.Fatal("set PEERSCOPE_TRACE to a file")
	}
	for i := 0; i < b.N; i++ {
		At(1, "bench.go:1", "mu").Mutex(&benchmarked).Lock()
		At(2, "bench.go:2", "mu").Mutex(&benchmarked).Unlock()
	}
}

func TestPollingAContextOnlyReadsIt(t *testing.T) {
	for call, want := range map[string]bool{"Err": true, "Range": true, "LoadInt32": true, "Store": false, "Lock": false} {
		if got := (operation{call: call}).reads(); got != want {
			t.Errorf("%s reads: %v", call, got)
		}
	}
}
