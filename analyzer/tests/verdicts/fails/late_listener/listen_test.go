// Two goroutines share nothing but a port.
package a

import (
	"net"
	"testing"
	"time"
)

func TestDial(t *testing.T) {
	const address = "127.0.0.1:17523"
	listeners := make(chan net.Listener)
	go func() {
		listener, _ := net.Listen("tcp", address)
		listeners <- listener
	}()
	_, err := net.DialTimeout("tcp", address, time.Minute)
	(<-listeners).Close()
	if err != nil {
		t.Fatal(err)
	}
}
