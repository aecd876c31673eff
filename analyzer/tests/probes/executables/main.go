package main

import (
	"crypto/rand"
	"fmt"
)

func key() []byte {
	key := make([]byte, 16)
	rand.Read(key)
	return key
}

func main() { fmt.Printf("%x\n", key()) }
