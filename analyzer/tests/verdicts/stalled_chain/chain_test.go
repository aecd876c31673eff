//go:build peerscope

package a

import (
	"net"
	"testing"
	"time"

	"peerscope/nodes"
)

func ask(node *nodes.Node, request string) (string, error) {
	conn, _ := net.ListenPacket("udp", "127.0.0.1:0")
	defer conn.Close()
	address, _ := net.ResolveUDPAddr("udp", node.Addr(0))
	conn.WriteTo([]byte("0 "+request), address)
	conn.SetDeadline(time.Now().Add(time.Second))
	buffer := make([]byte, 500)
	size, _, err := conn.ReadFrom(buffer)
	if err != nil {
		return "", err
	}
	return string(buffer[1:size]), nil
}

func TestChain(t *testing.T) {
	nodes.Scenario(t, nodes.System{
		Start: func(n *nodes.Node) { Serve(n.ID, []string{n.All[0].Addr(0), n.All[1].Addr(0), n.All[2].Addr(0)}) },
		Put: func(n *nodes.Node, key, value string) error {
			_, err := ask(n.All[0], key+" "+value)
			return err
		},
		Get:     func(n *nodes.Node, key string) (string, error) { return ask(n.All[2], key) },
		Without: []nodes.Fault{nodes.Crashes},
	})
}
