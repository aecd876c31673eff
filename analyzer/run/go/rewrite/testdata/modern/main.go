// This program must print the same with and without tracing.
package main

import "fmt"

func produce[C ~chan T, T any](c C, values ...T) {
	defer close(c)
	for _, value := range values {
		c <- value
	}
}

func collect[C ~chan T, T any](c C) (all []*T) {
	for value := range c {
		all = append(all, &value)
	}
	return all
}

func main() {
	a, b := make(chan int), make(chan string)
	go produce(a, 1, 2)
	go produce[chan string, string](b, "x")
	fmt.Println(*collect(a)[0], *collect(b)[0])
}
