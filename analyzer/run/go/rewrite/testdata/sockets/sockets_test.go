// Each test prints what it observes. The output must be the same on the kernel and in a simulation.
package sockets

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

var variable = regexp.MustCompile(`:\d{4,5}\b|/[^ :]*/`)

func show(t *testing.T, what string, values ...any) {
	fmt.Printf("%s: %s: %s", t.Name(), what, variable.ReplaceAllString(fmt.Sprintln(values...), "*"))
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func settle() { time.Sleep(30 * time.Millisecond) }

func read(c net.Conn) (string, error) {
	buffer := make([]byte, 100)
	n, err := c.Read(buffer)
	return string(buffer[:n]), err
}

func listen(t *testing.T, network string) net.Listener {
	address := "127.0.0.1:0"
	if network == "unix" {
		address = filepath.Join(must(os.MkdirTemp("", "s")), "s")
		t.Cleanup(func() { os.RemoveAll(filepath.Dir(address)) })
	}
	l := must(net.Listen(network, address))
	t.Cleanup(func() { l.Close() })
	return l
}

// onStreams runs a scenario on the two ends of a TCP connection, and on those of a Unix one.
func onStreams(t *testing.T, scenario func(t *testing.T, a, b net.Conn)) {
	for _, network := range []string{"tcp", "unix"} {
		t.Run(network, func(t *testing.T) {
			l := listen(t, network)
			a := must(net.Dial(network, l.Addr().String()))
			b := must(l.Accept())
			defer a.Close()
			defer b.Close()
			scenario(t, a, b)
		})
	}
}

func try(t *testing.T, c net.Conn, operations string) {
	for _, operation := range operations {
		if settle(); operation == 'w' {
			n, err := c.Write([]byte("abc"))
			show(t, "write", n, err)
		} else {
			text, err := read(c)
			show(t, "read", text, err)
		}
	}
}

func TestAddresses(t *testing.T) {
	onStreams(t, func(t *testing.T, a, b net.Conn) {
		show(t, "ends", a.LocalAddr(), a.RemoteAddr(), b.LocalAddr(), b.RemoteAddr())
	})
	l := listen(t, "tcp")
	_, err := net.Listen("tcp", l.Addr().String())
	show(t, "in use", err)
	l.Close()
	_, err = net.Dial("tcp", l.Addr().String())
	show(t, "refused", err)
	again := must(net.Listen("tcp", l.Addr().String()))
	defer again.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	c := must(net.Dial("tcp", "localhost:"+port))
	defer c.Close()
	show(t, "by name", c.RemoteAddr())
	show(t, "new ports", listen(t, "tcp").Addr().String() != listen(t, "tcp").Addr().String())
}

func TestWriteAfterPeerClosed(t *testing.T) {
	onStreams(t, func(t *testing.T, a, b net.Conn) {
		b.Write([]byte("bye"))
		b.Close()
		try(t, a, "rrwwr")
	})
}

func TestCloseWithUnreadBytes(t *testing.T) {
	onStreams(t, func(t *testing.T, a, b net.Conn) {
		try(t, a, "w")
		settle()
		b.Close()
		try(t, a, "rrw")
	})
}

func TestHalfClose(t *testing.T) {
	onStreams(t, func(t *testing.T, a, b net.Conn) {
		try(t, a, "ww")
		show(t, "close", a.(interface{ CloseWrite() error }).CloseWrite())
		try(t, b, "rrw")
		try(t, a, "rw")
	})
}

func TestDeadlinesAndBuffers(t *testing.T) {
	onStreams(t, func(t *testing.T, a, b net.Conn) {
		a.SetDeadline(time.Now().Add(200 * time.Millisecond))
		n, err := a.Write(make([]byte, 32<<20))
		show(t, "full", n > 100_000, n < 16<<20, err)
		try(t, a, "r")
		a.SetDeadline(time.Time{})
		time.AfterFunc(10*time.Millisecond, func() { a.Close() })
		try(t, a, "r")
		show(t, "drained", must(io.Copy(io.Discard, b)) == int64(n))
	})
}

func TestProxy(t *testing.T) {
	onStreams(t, func(t *testing.T, a, b net.Conn) {
		sent := bytes.Repeat([]byte("0123456789"), 700_000)
		go func() {
			io.Copy(b, b)
			b.Close()
		}()
		go func() {
			(&net.Buffers{sent[:5], sent[5:]}).WriteTo(a)
			a.(interface{ CloseWrite() error }).CloseWrite()
		}()
		show(t, "echoed", bytes.Equal(must(io.ReadAll(a)), sent))
	})
}

func TestListenerClosesBeforeAccept(t *testing.T) {
	l := listen(t, "tcp")
	c := must(net.Dial("tcp", l.Addr().String()))
	defer c.Close()
	l.Close()
	try(t, c, "r")
	_, err := l.Accept()
	show(t, "accept", errors.Is(err, net.ErrClosed))
}

func TestSocketFiles(t *testing.T) {
	l := listen(t, "unix")
	path := l.Addr().String()
	dial := func(what, path string) {
		c, err := net.Dial("unix", path)
		if show(t, what, err); err == nil {
			c.Close()
		}
	}
	show(t, "mode", must(os.Stat(path)).Mode().Type())
	_, err := net.Listen("unix", path)
	show(t, "exists", err)
	os.Link(path, path+"2")
	os.Remove(path)
	dial("removed", path)
	dial("link", path+"2")
	l.Close()
	dial("stale", path+"2")
}

func TestDatagrams(t *testing.T) {
	server := must(net.ListenPacket("udp", "127.0.0.1:0")).(*net.UDPConn)
	c := must(net.Dial("udp", server.LocalAddr().String()))
	defer c.Close()
	try(t, c, "ww")
	buffer := make([]byte, 2)
	n, from, err := server.ReadFrom(buffer)
	show(t, "truncated", string(buffer[:n]), from.String() == c.LocalAddr().String(), err)
	n, _, flags, _, err := server.ReadMsgUDP(buffer, nil)
	show(t, "message", n, flags&0x20, err)
	server.WriteTo([]byte("reply"), from)
	try(t, c, "r")
	_, err = c.Write(make([]byte, 70_000))
	show(t, "too long", err)
	server.Close()
	try(t, c, "wr")
}

func TestHTTPS(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.Proto, " ", len(must(io.ReadAll(r.Body))))
	}))
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.Close()
	response := must(server.Client().Post(server.URL, "text/plain", strings.NewReader(strings.Repeat("x", 100_000))))
	defer response.Body.Close()
	show(t, "body", string(must(io.ReadAll(response.Body))))
}

func TestDial(t *testing.T) {
	if address := os.Getenv("DIAL"); address != "" {
		must(net.Dial("tcp", address)).Close()
	}
}

func TestKernelNamesUnixSockets(t *testing.T) {
	unnamed := &net.UnixAddr{Net: "unixgram"}
	sender := must(net.ListenUnixgram("unixgram", unnamed))
	defer sender.Close()
	receiver := must(net.ListenUnixgram("unixgram", unnamed))
	defer receiver.Close()
	name := sender.LocalAddr().String()
	show(t, "name", regexp.MustCompile(`^@[0-9a-f]{5}$`).MatchString(name), name == receiver.LocalAddr().String())

	must(sender.WriteTo([]byte("hello"), receiver.LocalAddr()))
	n, from, err := receiver.ReadFrom(make([]byte, 8))
	show(t, "read", n, from.String() == name, err)
	_, err = sender.WriteTo([]byte("hello"), unnamed)
	show(t, "write to no name", errors.Unwrap(err))
}
