package simulated

import (
	"syscall"
	"testing"
)

func TestInotify(t *testing.T) {
	watcher, _ := syscall.InotifyInit1(0)
	syscall.InotifyAddWatch(watcher, ".", syscall.IN_MODIFY)
}
