package main

import (
	"io"
	"log/slog"
	"net"
	"sync"
	"testing"
)

func serveOnce(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go func() {
		conn, _ := listener.Accept()
		slog.Debug("served", "peer", 5, "log", []int{1, 2})
		slog.Debug("unnamed")
		conn.Close()
	}()
	conn, _ := net.Dial("tcp", listener.Addr().String())
	io.ReadAll(conn)
	conn.Close()
	slog.Debug("later", "peer", 5)
}

func TestListenerFirst(t *testing.T) { serveOnce(t) }

func TestLineFirst(t *testing.T) {
	slog.Debug("starting", "peer", 5)
	serveOnce(t)
}

type table struct {
	mu   sync.Mutex
	data map[int][]string
}

func TestMaps(t *testing.T) {
	slog.Debug("holds", "state", &table{data: map[int][]string{9: nil, 10: {"a", "b"}, 11: nil}})
	slog.Debug("holds", "state", &table{data: map[int][]string{11: nil, 10: {"a", "b"}, 9: {}}})
}
