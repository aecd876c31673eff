package main

import (
	"io"
	"log/slog"
	"net"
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
