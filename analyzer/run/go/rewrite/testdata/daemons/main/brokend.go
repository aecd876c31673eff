package main

import tester "daemons/tester1"

func main() { tester.InitDaemon(undefined) }
