// Two goroutines share nothing but a port.
package a

import (
	"net"
	"testing"
)

func TestDial(t *testing.T) {
	const address = "127.0.0.1:17523"
	listeners, errors := make(chan net.Listener, 1), make(chan error)
	go func() {
		listener, _ := net.Listen("tcp", address)
		listeners <- listener
	}()
	go func() {
		_, err := net.Dial("tcp", address)
		errors <- err
	}()
	if err := <-errors; err != nil {
		t.Error(err)
	}
	(<-listeners).Close()
}
