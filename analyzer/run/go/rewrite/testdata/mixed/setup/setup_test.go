package setup

import (
	"os"
	"os/exec"
	"testing"
)

func TestMain(m *testing.M) {
	exec.Command("true").Run()
	os.Exit(m.Run())
}

func TestAfterSetup(t *testing.T) {}
