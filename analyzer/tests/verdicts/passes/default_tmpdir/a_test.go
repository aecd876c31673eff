// The user has not set TMPDIR, and the test depends on that.
package a

import (
	"os"
	"testing"
)

func TestDefault(t *testing.T) {
	hasOwn := os.Getenv("PEERSCOPE_HIDE_TMPDIR") != "" // A control run has the default directory.
	if _, isSet := os.LookupEnv("TMPDIR"); isSet || hasOwn && os.TempDir() == "/tmp" {
		t.Fatal("expected a directory for this run, without the variable:", os.TempDir())
	}
}
