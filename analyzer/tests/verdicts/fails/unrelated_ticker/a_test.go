// A ticker fires just before the failure, but only a late reading of the clock decides it.
package a

import (
	"testing"
	"time"
)

func TestLatency(t *testing.T) {
	begin, latency := time.Now(), make(chan time.Duration, 1)
	flush := time.NewTicker(2 * time.Second)
	defer flush.Stop()
	go func() { latency <- time.Since(begin) }()
	<-flush.C
	if (<-latency).Milliseconds()/40 != 0 {
		t.Fatal("slow")
	}
}
