//go:build simulation

// In-memory replacements for the Unix sockets between the 2026 lab's tester and its peers (daemons), which a simulation
// runs in one process.
//
// The type parameters stand for net.Conn, net.Listener and net.Addr. Importing net would link C code into every
// program.

package rt

import (
	"errors"
	"io"
	"os"
	"syscall"
	"time"
	"unsafe"
)

var (
	listeners table[*listener] // By path.
	errClosed = errors.New("use of closed network connection")
	testerIO  byte
)

// socket is what connections and listeners have in common.
type socket struct {
	path    string
	owner   *daemon
	closed  bool
	changed waitList
}

func (*socket) Network() string  { return "unix" }
func (s *socket) String() string { return s.path }

// use orders the calls on one socket for the race detector, as the lock of a real descriptor does.
func (s *socket) use() {
	raceAcquire(unsafe.Pointer(s))
	raceRelease(unsafe.Pointer(s))
}

// io is the address through which the race detector orders a process's writes before its later reads, as it does for
// real descriptors.
func (s *socket) io() unsafe.Pointer {
	if s.owner == nil {
		return unsafe.Pointer(&testerIO)
	}
	return unsafe.Pointer(s.owner)
}

// await blocks until the socket changes. The timer adds the time that a kernel takes to wake a process.
func (s *socket) await() {
	s.changed.wait()
	time.Sleep(1)
}

func (s *socket) close(r resource) error {
	if s.use(); s.closed {
		return errClosed
	}
	if s.owner != nil {
		s.owner.resources = without(s.owner.resources, r)
	}
	r.release()
	return nil
}

// connection is one end of a stream. Its buffer is unbounded, so no schedule depends on the size of a message.
type connection struct {
	socket
	other    *connection
	received [][]byte
}

func (c *connection) Read(into []byte) (int, error) {
	for c.use(); len(c.received) == 0 && !c.closed && !c.other.closed; {
		c.await()
	}
	if c.closed {
		return 0, errClosed
	}
	raceAcquire(c.io())
	if len(c.received) == 0 {
		return 0, io.EOF
	}
	raceAcquire(unsafe.Pointer(&c.received))
	n := copy(into, c.received[0])
	if c.received[0] = c.received[0][n:]; len(c.received[0]) == 0 {
		c.received = removeAt(c.received, 0)
	}
	return n, nil
}

func (c *connection) Write(data []byte) (int, error) {
	if c.use(); c.closed {
		return 0, errClosed
	} else if c.other.closed {
		return 0, syscall.EPIPE
	}
	c.other.received = push(c.other.received, append([]byte(nil), data...))
	raceRelease(c.io())
	raceRelease(unsafe.Pointer(&c.other.received))
	c.other.changed.wake()
	return len(data), nil
}

func (c *connection) Close() error { return c.close(c) }

func (c *connection) release() {
	c.closed, c.received = true, nil
	c.changed.wake()
	c.other.changed.wake()
}

func (c *connection) SetReadDeadline(t time.Time) error  { return c.SetDeadline(t) }
func (c *connection) SetWriteDeadline(t time.Time) error { return nil }

func (c *connection) SetDeadline(t time.Time) error {
	if !t.IsZero() {
		Refuse("the program sets a deadline on a Unix socket")
	}
	return nil
}

type listener struct {
	socket
	backlog []*connection
}

func (l *listener) accept() (*connection, error) {
	for l.use(); len(l.backlog) == 0 && !l.closed; {
		l.await()
	}
	if l.closed {
		return nil, errClosed
	}
	c := l.backlog[0]
	l.backlog = removeAt(l.backlog, 0)
	return c, nil
}

func (l *listener) Close() error { return l.close(l) }

func (l *listener) release() {
	l.closed = true
	listeners.del(hashString(l.path))
	for len(l.backlog) > 0 {
		pop(&l.backlog).Close()
	}
	l.changed.wake()
}

func listen(path string) (*listener, error) {
	if listeners.get(hashString(path)) != nil {
		return nil, &os.PathError{Op: "listen unix", Path: path, Err: syscall.EADDRINUSE}
	}
	l := &listener{socket: socket{path: path, owner: Current().daemon}}
	listeners.put(hashString(path), l)
	l.owner.keep(l)
	return l, nil
}

func dial(path string) (*connection, error) {
	time.Sleep(1) // A goroutine that is about to listen gets there first, as it does in real time.
	l := listeners.get(hashString(path))
	if l == nil {
		if _, err := os.Lstat(path); err == nil {
			Refuse("the program connects to " + path + ", a socket of another process")
		}
		return nil, &os.PathError{Op: "dial unix", Path: path, Err: syscall.ENOENT}
	}
	c := &connection{socket: socket{path: path, owner: Current().daemon}}
	c.other = &connection{socket: socket{path: path, owner: l.owner}, other: c}
	c.owner.keep(c)
	l.owner.keep(c.other)
	l.backlog = push(l.backlog, c.other)
	l.changed.wake()
	return c, nil
}

type netConn[A any] struct{ *connection }

func (c netConn[A]) LocalAddr() A  { return interface{}(&c.socket).(A) }
func (c netConn[A]) RemoteAddr() A { return c.LocalAddr() }

func asConn[C, A any](c *connection, err error) (conn C, _ error) {
	if err == nil {
		conn = interface{}(netConn[A]{c}).(C)
	}
	return conn, err
}

type netListener[C, A any] struct{ *listener }

func (l netListener[C, A]) Accept() (C, error) { return asConn[C, A](l.accept()) }
func (l netListener[C, A]) Addr() A            { return interface{}(&l.socket).(A) }

// Dial wraps net.Dial.
func Dial[C, A any](real func(network, address string) (C, error)) func(network, address string) (C, error) {
	return func(network, address string) (C, error) {
		if network != "unix" {
			return real(network, address)
		}
		return asConn[C, A](dial(address))
	}
}

// Listen wraps net.Listen.
func Listen[C, A, L any](real func(network, address string) (L, error)) func(network, address string) (L, error) {
	return func(network, address string) (result L, _ error) {
		if network != "unix" {
			return real(network, address)
		}
		l, err := listen(address)
		if err == nil {
			result = interface{}(netListener[C, A]{l}).(L)
		}
		return result, err
	}
}
