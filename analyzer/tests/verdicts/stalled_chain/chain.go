// Package a passes each write from the first node to the last, which acknowledges it. A lost datagram is never sent again.
package a

import (
	"fmt"
	"net"
)

type write struct{ key, value, client string }

func Serve(me int, addresses []string) {
	conn, _ := net.ListenPacket("udp", addresses[me])
	send := func(to, text string) {
		address, _ := net.ResolveUDPAddr("udp", to)
		conn.WriteTo([]byte(text), address)
	}
	table := map[string]string{}
	received := map[int]write{}
	expected := 0
	buffer := make([]byte, 500)
	for {
		size, sender, _ := conn.ReadFrom(buffer)
		var number int
		var w write
		fmt.Sscan(string(buffer[:size]), &number, &w.key, &w.value, &w.client)
		if w.value == "" {
			send(sender.String(), "="+table[w.key])
			continue
		}
		if me == 0 {
			number, w.client = expected, sender.String()
		}
		received[number] = w
		if number > expected+3 {
			continue // repeated
		}
		for received[expected].value != "" { // unreached
			w = received[expected]
			table[w.key] = w.value
			if me == len(addresses)-1 {
				send(w.client, "=")
			} else {
				send(addresses[me+1], fmt.Sprintln(expected, w.key, w.value, w.client))
			}
			expected++
		}
	}
}
