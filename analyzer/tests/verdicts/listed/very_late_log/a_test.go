// Only a pause beyond `--pause` makes the first goroutine outlive the test. The second runs long after a real exit.
package a

import (
	"testing"
	"time"
)

func TestSend(t *testing.T) {
	go func() { t.Log("sent at", time.Now()) }()
	go func() {
		time.Sleep(1500 * time.Millisecond)
		t.Log("woke at", time.Now())
	}()
	time.Sleep(300 * time.Millisecond)
}
