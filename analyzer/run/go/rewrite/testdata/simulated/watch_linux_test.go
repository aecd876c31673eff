package simulated

import (
	"os"
	"slices"
	"syscall"
	"testing"
	"time"
	"unsafe"
)

func TestInotify(t *testing.T) {
	dir := t.TempDir()
	fd, _ := syscall.InotifyInit1(syscall.IN_NONBLOCK)
	watcher := os.NewFile(uintptr(fd), "watcher")
	defer watcher.Close()
	syscall.InotifyAddWatch(fd, dir, syscall.IN_CREATE|syscall.IN_MODIFY|syscall.IN_ATTRIB|syscall.IN_DELETE)
	start := time.Now()
	go func() {
		time.Sleep(time.Second)
		os.WriteFile(dir+"/a", []byte("text"), 0o600)
		os.Remove(dir + "/a")
	}()
	var masks []uint32
	for buffer := make([]byte, 4096); !slices.Contains(masks, syscall.IN_DELETE); {
		n, err := watcher.Read(buffer)
		if err != nil {
			t.Fatal(err)
		}
		for rest := buffer[:n]; len(rest) > 0; {
			event := (*syscall.InotifyEvent)(unsafe.Pointer(&rest[0]))
			masks, rest = append(masks, event.Mask), rest[syscall.SizeofInotifyEvent+event.Len:]
		}
	}
	if !slices.Equal(masks, []uint32{syscall.IN_CREATE, syscall.IN_MODIFY, syscall.IN_DELETE}) || time.Since(start) < time.Second {
		t.Errorf("got the events %v after %v", masks, time.Since(start))
	}
}

func TestNanosleep(t *testing.T) { syscall.Nanosleep(&syscall.Timespec{Nsec: 1000}, nil) }
