package a

import (
	"os"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"
)

// edit stands for a user who saves files during the first run.
func edit() {
	if os.Remove("edit") == nil {
		os.WriteFile("a.go", []byte("package a\n\nfunc Two() int { return"), 0o600)
		os.WriteFile("a_test.go", []byte("package a\n"), 0o600)
		os.WriteFile("new.go", []byte("package other"), 0o600)
	}
}

func TestReady(t *testing.T) {
	edit()
	var result atomic.Int64
	go func() { result.Store(int64(Two())) }()
	time.Sleep(grace)
	if got := result.Load(); got != 2 {
		t.Fatal("not ready")
	}
}

func TestInRealTime(t *testing.T) {
	if exec.Command("true").Run() != nil || Two() != 2 {
		t.Fatal("not two")
	}
}

func TestData(t *testing.T) {
	if cases, _ := os.ReadDir(os.Getenv("DATA") + "testdata"); len(cases) > 0 {
		t.Fatal("unexpected case")
	}
}
