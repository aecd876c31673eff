package provoked

import (
	"io"
	"net"
	"time"
)

// echoOnce reads a message with one Read, or as it should.
func echoOnce(message string, readsFully bool) (string, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	defer listener.Close()
	client, _ := net.Dial("tcp", listener.Addr().String())
	defer client.Close()
	server, _ := listener.Accept()
	defer server.Close()
	client.Write([]byte(message))
	buffer := make([]byte, len(message))
	if readsFully {
		_, err = io.ReadFull(server, buffer)
	} else {
		_, err = server.Read(buffer)
	}
	return string(buffer), err
}

// sum adds the numbers that it sends itself as datagrams, up to a 0 that it sends often enough.
func sum(numbers ...byte) (total int) {
	socket, _ := net.ListenPacket("udp", "127.0.0.1:0")
	defer socket.Close()
	for _, n := range append(numbers, make([]byte, 20)...) {
		socket.WriteTo([]byte{n}, socket.LocalAddr())
	}
	for buffer := []byte{1}; buffer[0] != 0; total += int(buffer[0]) {
		socket.ReadFrom(buffer)
	}
	return total
}

// pings sends a datagram twice, with a wait in between. It returns how many arrive.
func pings() (count int) {
	socket, _ := net.ListenPacket("udp", "127.0.0.1:0")
	defer socket.Close()
	for i := 0; i < 2; i++ {
		socket.WriteTo([]byte{1}, socket.LocalAddr())
		time.Sleep(time.Millisecond)
	}
	socket.SetReadDeadline(time.Now().Add(time.Second))
	for ; ; count++ {
		if _, _, err := socket.ReadFrom([]byte{0}); err != nil {
			return count
		}
	}
}
