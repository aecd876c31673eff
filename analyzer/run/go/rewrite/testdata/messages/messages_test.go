package messages

import (
	"bufio"
	"fmt"
	"net"
	"testing"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func readLine(c net.Conn) string {
	return must(bufio.NewReader(c).ReadString('\n'))
}

// The test asks the primary, which asks the backup.
func TestChain(t *testing.T) {
	primary := must(net.Listen("tcp", "127.0.0.1:0"))
	backup := must(net.Listen("tcp", "127.0.0.1:0"))
	go func() {
		c := must(backup.Accept())
		readLine(c)
		fmt.Fprintln(c, "ack")
	}()
	go func() {
		client := must(primary.Accept())
		next := must(net.Dial("tcp", backup.Addr().String()))
		fmt.Fprint(next, readLine(client))
		fmt.Fprint(client, readLine(next))
	}()
	c := must(net.Dial("tcp", primary.Addr().String()))
	fmt.Fprintln(c, "put x")
	readLine(c)
}
