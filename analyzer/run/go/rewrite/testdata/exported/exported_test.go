package exported

import (
	"testing"
	"time"
)

func await(t *testing.T) {
	select {
	case <-calls:
		time.Sleep(time.Hour / 10)
	case <-time.After(time.Minute):
		t.Fatal("no call")
	}
}

func TestOwnThread(t *testing.T)    { callNow(); await(t) }
func TestJoinedThread(t *testing.T) { callFromThread(0); await(t) }
func TestLateThread(t *testing.T)   { callFromThread(30); await(t) }
