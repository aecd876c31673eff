package a

import (
	"os"
	"testing"
)

func TestHasDefault(t *testing.T) {
	t.Parallel()
	if os.Getenv("REGION") != "" {
		t.Fatal("has a region")
	}
}

func TestIsConfigurable(t *testing.T) {
	t.Parallel()
	os.Setenv("REGION", "away")
	defer os.Unsetenv("REGION")
	if os.Getenv("REGION") != "away" {
		t.Fatal("has no region")
	}
}
