//go:build peerscope

// Runs the calls of script.txt on Go's nodes, one at each `admin` step, and writes results.txt.
//
// A line has the number of the probe, the node, `node` or `helper`, and the call.
package probes

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"peerscope/nodes"
)

const tcpUserTimeout = 18

// sockets are those of one node in one probe.
type sockets struct {
	own, other string
	listener   net.Listener
	stream     *net.TCPConn
	datagrams  *net.UDPConn
	blocked    chan string
}

func TestProbes(t *testing.T) {
	text, err := os.ReadFile("script.txt")
	if err != nil {
		t.Fatal(err)
	}
	script := strings.Split(string(text), "\n")
	all := map[string]*sockets{}
	var results []string
	var table sync.Map
	var workers [3]chan func()
	nodes.Scenario(t, nodes.System{
		Start: func(n *nodes.Node) {
			workers[n.ID] = make(chan func())
			for job := range workers[n.ID] {
				go job()
			}
		},
		Get: func(n *nodes.Node, key string) (string, error) {
			value, _ := table.Load(key)
			text, _ := value.(string)
			return text, nil
		},
		// Only node 0 acknowledges writes, so the steps count from it.
		Put: func(n *nodes.Node, key, value string) error {
			if n.ID != 0 {
				return errors.New("not node 0")
			}
			table.Store(key, value)
			return nil
		},
		Admin: func(n *nodes.Node) {
			words := strings.Fields(script[len(results)])
			probe, id := number(words[0]), number(words[1])
			own := n.All[id].Addr(probe)
			if all[own] == nil {
				all[own] = &sockets{own: own, other: n.All[3-id].Addr(probe)}
			}
			spawn := func(job func()) { workers[id] <- job }
			if words[2] == "helper" {
				spawn = func(job func()) { go job() }
			}
			results = append(results, all[own].call(words[3:], spawn))
		},
	})
	if err := os.WriteFile("results.txt", []byte(strings.Join(results, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
}

// call starts a call through spawn, and waits for its result for half a second.
func (s *sockets) call(words []string, spawn func(func())) string {
	result := s.blocked
	if words[0] != "resume" {
		result = make(chan string, 1)
		spawn(func() { result <- s.perform(words) })
	}
	select {
	case text := <-result:
		return text
	case <-time.After(500 * time.Millisecond):
		s.blocked = result
		return "blocks"
	}
}

func (s *sockets) perform(words []string) string {
	var err error
	var conn net.Conn
	switch words[0] {
	case "listen":
		s.listener, err = net.Listen("tcp", s.own)
	case "unlisten":
		err = s.listener.Close()
	case "accept":
		conn, err = s.listener.Accept()
	case "dial":
		conn, err = net.Dial("tcp", s.other)
	case "write":
		_, err = s.stream.Write(pattern(number(words[1])))
	case "read":
		got := make([]byte, number(words[1]))
		_, err = io.ReadFull(s.stream, got)
		if err == nil && !bytes.Equal(got, pattern(len(got))) {
			return "other bytes"
		}
	case "close":
		err = s.stream.Close()
	case "close-write":
		err = s.stream.CloseWrite()
	case "keep-alive":
		err = errors.Join(
			s.setOption(syscall.TCP_KEEPIDLE, words[1]),
			s.setOption(syscall.TCP_KEEPINTVL, words[2]),
			s.setOption(syscall.TCP_KEEPCNT, words[3]),
			s.stream.SetKeepAlive(true),
		)
	case "user-timeout":
		err = s.setOption(tcpUserTimeout, words[1])
	case "syn-count":
		err = s.setOption(syscall.TCP_SYNCNT, words[1])
	case "linger":
		err = s.stream.SetLinger(number(words[1]))
	case "bind":
		s.datagrams, err = net.ListenUDP("udp", udpAddress(s.own))
	case "unbind":
		err = s.datagrams.Close()
	case "connect":
		s.datagrams.Close()
		s.datagrams, err = net.DialUDP("udp", udpAddress(s.own), udpAddress(s.other))
	case "send":
		if s.datagrams.RemoteAddr() != nil {
			_, err = s.datagrams.Write(pattern(number(words[1])))
		} else {
			_, err = s.datagrams.WriteTo(pattern(number(words[1])), udpAddress(s.other))
		}
	case "receive":
		size, err := s.datagrams.Read(make([]byte, 100))
		if err != nil {
			return nameOf(err)
		}
		return strconv.Itoa(size)
	case "listen-unix":
		s.listener, err = net.Listen("unix", "@"+s.own)
	case "dial-unix":
		conn, err = net.Dial("unix", "@"+s.other)
	default:
		return "unknown call"
	}
	if stream, isNew := conn.(*net.TCPConn); isNew {
		// Go enables keep-alive, and Rust does not.
		s.stream = stream
		err = stream.SetKeepAlive(false)
	}
	return nameOf(err)
}

func (s *sockets) setOption(name int, value string) error {
	raw, err := s.stream.SyscallConn()
	if err != nil {
		return err
	}
	var result error
	err = raw.Control(func(descriptor uintptr) {
		result = syscall.SetsockoptInt(int(descriptor), syscall.IPPROTO_TCP, name, number(value))
	})
	return errors.Join(err, result)
}

func udpAddress(text string) *net.UDPAddr {
	address, err := net.ResolveUDPAddr("udp", text)
	if err != nil {
		panic(err)
	}
	return address
}

func number(text string) int {
	value, err := strconv.Atoi(text)
	if err != nil {
		panic(err)
	}
	return value
}

// pattern has a prime period, so that a lost or repeated block shows.
func pattern(length int) []byte {
	period := make([]byte, 251)
	for i := range period {
		period[i] = byte(i)
	}
	return bytes.Repeat(period, length/251+1)[:length]
}

func nameOf(err error) string {
	switch {
	case err == nil:
		return "ok"
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return "EOF"
	case errors.Is(err, syscall.EPIPE):
		return "EPIPE"
	case errors.Is(err, syscall.ECONNRESET):
		return "ECONNRESET"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "ECONNREFUSED"
	case errors.Is(err, syscall.ETIMEDOUT):
		return "ETIMEDOUT"
	}
	return err.Error()
}
