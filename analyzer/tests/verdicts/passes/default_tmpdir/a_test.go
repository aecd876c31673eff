// The user has not set TMPDIR, and the test depends on that.
package a

import (
	"os"
	"testing"
)

func TestDefault(t *testing.T) {
	if _, isSet := os.LookupEnv("TMPDIR"); isSet || os.TempDir() == "/tmp" {
		t.Fatal("expected a directory for this run, without the variable:", os.TempDir())
	}
}
