module sockets

go 1.22
