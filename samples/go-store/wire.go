// Each call has a TCP connection, with one line in each direction. A node that fails closes it without a reply.

package main

import (
	"bufio"
	"fmt"
	"net"
	"time"
)

const peerTimeout = 200 * time.Millisecond

type message struct {
	verb, key string
	entry
}

func (m message) String() string {
	return fmt.Sprintf("%s %q %d %q", m.verb, m.key, m.version, m.value)
}

func parse(line string) (m message, err error) {
	_, err = fmt.Sscanf(line, "%s %q %d %q", &m.verb, &m.key, &m.version, &m.value)
	return m, err
}

func receive(conn net.Conn) (message, error) {
	line, err := bufio.NewReaderSize(conn, 64).ReadString('\n')
	if err != nil {
		return message{}, err
	}
	return parse(line)
}

func call(address string, request message, timeout time.Duration) (entry, error) {
	conn, err := net.DialTimeout("tcp", address, timeout)
	if err != nil {
		return entry{}, err
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(timeout))
	if _, err := fmt.Fprintln(conn, request); err != nil {
		return entry{}, err
	}
	reply, err := receive(conn)
	return reply.entry, err
}

func serve(listener net.Listener, handle func(message) (entry, error)) error {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return err
		}
		go func() {
			defer conn.Close()
			if request, err := receive(conn); err != nil {
				return
			} else if e, err := handle(request); err == nil {
				fmt.Fprintln(conn, message{"ok", request.key, e})
			}
		}()
	}
}

// Put may take effect even if it returns an error.
func Put(address, key, value string) error {
	_, err := call(address, message{"put", key, entry{value: value}}, time.Second)
	return err
}

// Get returns "" for a key that was never written.
func Get(address, key string) (string, error) {
	e, err := call(address, message{verb: "get", key: key}, time.Second)
	return e.value, err
}
