package a

import (
	"testing"
	"time"
)

func TestRetries(t *testing.T) {
	box := &Box{isEmpty: true}
	for try := 0; try < 5; try++ {
		box.Flush()
		time.Sleep(time.Second)
		if box.saved > 0 {
			return
		}
	}
	t.Fatal("nothing was saved")
}
