package main

import (
	"os"

	"daemons/service"
	tester "daemons/tester1"
)

var handler = service.Handle

func main() {
	tester.InitDaemon(handler)
	os.Exit(4)
}
