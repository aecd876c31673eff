package rt

import (
	"sync"
	"testing"
)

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
