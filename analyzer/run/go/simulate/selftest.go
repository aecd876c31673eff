// Checks the simulator on a version of Go that is newer than those it was tested with. A small program is built with
// the edited standard library; one seed must always give the same run, and another seed a different one.

package simulate

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

//go:embed _selftest/main.go
var selfTestSource []byte

// SelfTest builds a small program with an overlay of the standard library, and checks its clock and that it replays.
func SelfTest(goroot string, replace map[string]string) error {
	dir, err := os.MkdirTemp("", "peerscope-self-test")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := buildSelfTest(goroot, replace, dir); err != nil {
		return err
	}
	var digests []string
	for _, env := range []string{"PEERSCOPE_SEED=1 GOGC=100", "PEERSCOPE_SEED=1 GOGC=5", "PEERSCOPE_SEED=1 GOGC=off", "PEERSCOPE_SEED=2"} {
		digest, err := runSelfTest(dir, env)
		if err != nil {
			return err
		}
		digests = append(digests, digest)
	}
	switch {
	case digests[0] != digests[1] || digests[0] != digests[2]:
		return errors.New("two runs of one seed differed")
	case digests[0] == digests[3]:
		return errors.New("two seeds gave the same run")
	}
	return nil
}

func buildSelfTest(goroot string, replace map[string]string, dir string) error {
	overlay, _ := json.Marshal(map[string]interface{}{"Replace": replace})
	for name, content := range map[string][]byte{"main.go": selfTestSource, "overlay.json": overlay} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			return err
		}
	}
	build := exec.Command(filepath.Join(goroot, "bin", "go"), "build", "-overlay=overlay.json", "-o", "self-test", "main.go")
	// The settings for the user's project do not apply to this program.
	build.Env = append(os.Environ(), "GOROOT="+goroot, "GOTOOLCHAIN=local", "GOFLAGS=-buildvcs=false", "GO111MODULE=off", "GOWORK=off")
	build.Dir = dir
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("the edited runtime does not compile: %s", summary(out, err))
	}
	return nil
}

func runSelfTest(dir, env string) (digest string, err error) {
	limit, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	run := exec.CommandContext(limit, filepath.Join(dir, "self-test"))
	run.Env = strings.Fields(env)
	out, err := run.CombinedOutput()
	switch {
	case limit.Err() != nil:
		return "", errors.New("the virtual clock does not advance")
	case err != nil:
		return "", errors.New(summary(out, err))
	}
	return string(out), nil
}

// summary returns the first message in the output of a command that failed.
func summary(out []byte, err error) string {
	for _, line := range strings.Split(string(out), "\n") {
		if line != "" && !strings.HasPrefix(line, "#") {
			return line
		}
	}
	return err.Error()
}
