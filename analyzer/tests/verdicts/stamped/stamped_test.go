package stamped

import (
	"os"
	"testing"
	"time"
)

func TestStamped(t *testing.T) {
	if err := os.Mkdir(time.Now().Format("2006-01-02_15-04"), 0o700); err != nil {
		t.Fatal(err)
	}
}
