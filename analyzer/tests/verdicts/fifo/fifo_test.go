package a

import (
	"syscall"
	"testing"
)

// Opening one end of a FIFO blocks in the kernel until another goroutine opens the other.
func TestFifo(t *testing.T) {
	path := t.TempDir() + "/fifo"
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	results := make(chan error)
	open := func(mode int) {
		_, err := syscall.Open(path, mode, 0)
		results <- err
	}
	go open(syscall.O_RDONLY)
	go open(syscall.O_WRONLY)
	for range 2 {
		if err := <-results; err != nil {
			t.Error(err)
		}
	}
}
