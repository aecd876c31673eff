// Package library is outside the module that is instrumented.
package library

import (
	"math/rand"
	"time"
)

func Nap() { time.Sleep(time.Millisecond) }

func Draw() int { return rand.Intn(1000) }

func DrawInBackground() int {
	result := make(chan int)
	go func() { result <- rand.Intn(1000) }()
	return <-result
}
