package simulated

import (
	"log"
	"net"
	"os"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

var leaseEnd time.Time

func init() {
	if os.Getenv("LEASE") != "" {
		leaseEnd = time.Now().Add(time.Minute)
	}
}

func TestFaithfulLeaseFromInitIsValid(t *testing.T) {
	if now := time.Now(); now.After(leaseEnd) || now.Year() != 2031 {
		t.Fatal(now, leaseEnd)
	}
}

func TestFaithfulBusyTestKeepsItsTimeout(t *testing.T) {
	var mu sync.Mutex
	for range 300_000 {
		mu.Lock()
		mu.Unlock()
	}
}

func sweep(stop chan bool) { <-stop }

func TestFaithfulDumpNamesNewGoroutine(t *testing.T) {
	stop, dump := make(chan bool), make([]byte, 1<<16)
	defer close(stop)
	go sweep(stop)
	text := string(dump[:runtime.Stack(dump, true)])
	if !strings.Contains(text, "simulated.sweep(") || strings.Contains(text, "peerscope.local") || strings.Contains(text, "_psGo") {
		t.Fatal(text)
	}
}

// callerWriter counts frames, as the adapters of logging libraries do.
type callerWriter struct{ function *string }

func (w callerWriter) Write(line []byte) (int, error) {
	callers := make([]uintptr, 1)
	runtime.Callers(4, callers)
	frame, _ := runtime.CallersFrames(callers).Next()
	*w.function = frame.Function
	return len(line), nil
}

func TestFaithfulLoggerSeesItsCaller(t *testing.T) {
	var function string
	log.New(callerWriter{&function}, "", 0).Print("line")
	if !strings.HasSuffix(function, t.Name()) {
		t.Fatal(function)
	}
}

func TestFaithfulTinyTickerLetsTimePass(t *testing.T) {
	ticker := time.NewTicker(time.Nanosecond)
	defer ticker.Stop()
	time.Sleep(100 * time.Millisecond)
	<-ticker.C
}

func TestFaithfulSocketKeepsItsOption(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	conn, _ := net.Dial("tcp", listener.Addr().String())
	defer conn.Close()
	conn.(*net.TCPConn).SetNoDelay(false)
	raw, _ := conn.(*net.TCPConn).SyscallConn()
	raw.Control(func(descriptor uintptr) {
		if value, err := syscall.GetsockoptInt(int(descriptor), syscall.IPPROTO_TCP, syscall.TCP_NODELAY); value != 0 || err != nil {
			t.Error(value, err)
		}
	})
}
