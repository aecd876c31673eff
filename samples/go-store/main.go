// Command store is one node of a replicated key/value store without a leader. Each value is on a majority of the nodes.
// STORE_BUG enables a bug; see ../README.md.
package main

import (
	"flag"
	"log"
	"net"
	"os"
	"strings"
)

var (
	listen  = flag.String("listen", "127.0.0.1:7000", "the `address` of this node")
	cluster = flag.String("cluster", "127.0.0.1:7000", "the `addresses` of all nodes, with commas")
	data    = flag.String("data", ".", "the `directory` for its files")
	bug     = os.Getenv("STORE_BUG")
)

func main() {
	flag.Parse()
	own, err := openTable(*data)
	if err != nil {
		log.Fatal("cannot open the table: ", err)
	}
	listener, err := net.Listen("tcp", *listen)
	if err != nil {
		log.Fatal(err)
	}
	s := &server{own, strings.Split(*cluster, ",")}
	log.Fatal(serve(listener, s.handle))
}
