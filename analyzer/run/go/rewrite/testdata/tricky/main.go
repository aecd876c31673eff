// This program must print the same with and without tracing.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"runtime"
	"sync"
	clock "time"

	"tricky/base"
)

var first = func() chan int { step("first", 0); return make(chan int) }()
var second = step("second", 0)

type pipe chan int
type flag bool
type loud struct{}

func (loud) String() string { fmt.Println("formatted"); return "loud" }

func DPrintf(format string, a ...interface{}) {}

func step(name string, n int) int   { fmt.Println(name); return n }
func pick(name string, c pipe) pipe { fmt.Println(name); return c }
func pair() (int, string)           { return 1, "a" }

func try(f func()) {
	defer func() { fmt.Println(recover()) }()
	f()
}

func goroutines() {
	done := make(chan interface{})
	n := 3
	go func(f float32, p *int, b flag, s uint8, rest ...int) (int, error) {
		done <- fmt.Sprint(f, p, b, s, rest)
		return 0, nil
	}(1, nil, n == 3, 1<<n, step("a", 1), step("b", 2))
	n = 4
	fmt.Println(<-done)
	go func(n int, s string) { done <- s }(pair())
	fmt.Println(<-done)
	go func(all ...int) { done <- all }([]int{1, 2}...)
	fmt.Println(<-done)
	go func() { defer func() { done <- nil }(); runtime.Goexit() }()
	<-done
	go close(done)
	var v, ok = (<-done)
	fmt.Println(v, ok)
}

func terminates(c pipe) int {
	select {
	case n := <-c:
		return n
	}
}

func channels() {
	c, nested := make(pipe, 4), make(chan chan int, 1)
	pick("channel", c) <- // comment
	step("value", 1)
	nested <- c
	c <- -<-<-nested
	var slots [2]int
chosen:
	select {
	case pick("x", nil) <- step("y", 1):
	case slots[step("late", 1)] = <-pick("z", c):
		for {
			break chosen
		}
	}
	select {
	default:
		fmt.Println(slots)
	case (<-first):
	}
	c <- 5
	fmt.Println(terminates(c))
	filled := func() pipe { c := make(pipe, 2); defer close(c); c <- 1; c <- 2; return c }
	var captured []func() int
	c = filled()
next:
	for c := range c {
		captured = append(captured, func() int { return c })
		continue next
	}
	for slots[step("index", 0)] = range filled() {
	}
	for range filled() {
		fmt.Println(captured[0](), slots)
	}
	for _ = range filled() {
	}
	try(func() { c <- 1 })
	try(func() { close(c) })
	try(func() { close(pipe(nil)) })
	close := func(pipe) { fmt.Println("shadowed") }
	close(c)
}

func locks() {
	var guarded base.Guarded
	guarded.Lock()
	unlock := guarded.Unlock
	unlock()
	shared := &struct {
		sync.RWMutex
		ready bool
	}{}
	cond := sync.NewCond(shared)
	cond.L.Lock()
	go func() { shared.Lock(); defer shared.Unlock(); shared.ready = true; cond.Signal() }()
	for !shared.ready {
		cond.Wait()
	}
	go shared.Unlock()
	shared.RLocker().Lock()
	shared.
		RUnlock()
	var groups [1]sync.WaitGroup
	groups[step("group", 0)].Add(1)
	go groups[0].Done()
	groups[0].Wait()
	try(groups[0].Done)
	var once sync.Once
	try(func() { once.Do(func() { panic("once") }) })
	once.Do(nil)
	try(func() { var m *sync.Mutex; m.Lock() })
}

func timers() {
	base.Nap()
	ctx, cancel := context.WithCancel(context.Background())
	clock.AfterFunc(clock.Millisecond, cancel)
	timer := clock.NewTimer(clock.Hour)
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
	fmt.Println(timer.Stop(), timer.Reset(0))
	<-timer.C
}

func main() {
	goroutines()
	channels()
	locks()
	timers()
	DPrintf("%5d%% %v %v \xff", 7, loud{}, []int{1})
	log.SetFlags(log.Lshortfile)
	log.Printf("%v", loud{})
	os.Exit(3)
}
