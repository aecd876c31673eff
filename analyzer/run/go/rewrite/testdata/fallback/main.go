package main

type flag bool

func main() {
	c := make(chan int, 1)
	c <- 1
	var ok flag
	_, ok = <-c // The rewritten receive yields a typed bool.
	println(ok)
}
