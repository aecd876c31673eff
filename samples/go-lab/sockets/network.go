package sockets

import (
	"errors"
	"net"
	"net/rpc"
	"sync"
)

// Network connects the nodes over loopback TCP, and can isolate one of them.
type Network struct {
	mu       sync.Mutex
	clients  map[int]*rpc.Client
	isolated int
}

// NewNetwork returns a network without nodes.
func NewNetwork() *Network { return &Network{clients: map[int]*rpc.Client{}, isolated: -1} }

// Serve makes a node reachable through one connection, which the other nodes share.
func (w *Network) Serve(node *Node) error {
	server := rpc.NewServer()
	if err := server.Register(node); err != nil {
		return err
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	go func() {
		defer listener.Close()
		if connection, err := listener.Accept(); err == nil {
			server.ServeConn(connection)
		}
	}()
	client, err := rpc.Dial("tcp", listener.Addr().String())
	if err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.clients[node.id] = client
	return nil
}

// Isolate fails the calls from and to one node, and no others.
func (w *Network) Isolate(id int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.isolated = id
}

// Close ends all connections.
func (w *Network) Close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, client := range w.clients {
		client.Close()
	}
}

func (w *Network) call(from, to int, method string, request, reply any) error {
	w.mu.Lock()
	client, isCut := w.clients[to], w.isolated == from || w.isolated == to
	w.mu.Unlock()
	if client == nil || isCut {
		return errors.New("unreachable")
	}
	return client.Call(method, request, reply)
}
