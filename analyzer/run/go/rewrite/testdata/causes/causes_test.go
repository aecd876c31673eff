package causes

import (
	"context"
	crypto "crypto/rand"
	"fmt"
	"math/big"
	"math/rand"
	v2 "math/rand/v2"
	"sync"
	"testing"
	"time"

	"example.com/library"
)

var initial = rand.Intn(1000)

func TestBusy(t *testing.T) {
	var d Door
	start, ticked := time.Now(), make(chan time.Duration, 1)
	time.AfterFunc(5*time.Millisecond, func() { ticked <- time.Since(start) })
	for i := 0; i < 5; i++ {
		d.Turn()
	}
	_, cancel := context.WithTimeout(context.Background(), time.Hour)
	defer cancel()
	library.Nap()
	time.Sleep(time.Millisecond)
	took := time.Since(start)
	fmt.Println("late:", took > time.Second, "timer late:", <-ticked > time.Second)
}

type loud int

func (loud) String() string { panic("a method of a key was called") }

func TestSmallMap(t *testing.T) {
	for i := 0; i < 8; i++ {
		for key := range map[string]bool{"page": true, "size": true, "sort": true} {
			fmt.Print(key, " ")
		}
	}
	for range map[loud]bool{1: true, 2: true} {
	}
}

// fill checks that a map whose hash seed was replaced has lost no key.
func fill[K comparable](m map[K]int, key func(int) K) {
	for round := 0; round < 2; round++ {
		clear(m)
		for i := 0; i < 20; i++ {
			m[key(i)] = i + 1
		}
		for i := 0; i < 20; i++ {
			if m[key(i)] != i+1 {
				panic("a key was lost")
			}
		}
		for _, i := range m {
			fmt.Print(i, " ")
		}
	}
}

func TestLargeMap(t *testing.T) {
	fill(map[int32]int{}, func(i int) int32 { return int32(i) })
	fill(map[int]int{}, func(i int) int { return i })
	fill(map[string]int{}, func(i int) string { return fmt.Sprint(i) })
	fill(map[[3]int]int{}, func(i int) [3]int { return [3]int{i} })
	fill(make(map[int]int, 100), func(i int) int { return i })
	var shared sync.Map
	for i := 0; i < 8; i++ {
		shared.Store(i, i)
	}
	shared.Range(func(key, _ any) bool { fmt.Print(key, " "); return true })
}

func TestSelect(t *testing.T) {
	ready := make(chan int)
	close(ready)
	for i := 0; i < 20; i++ {
		select {
		case <-ready: // a
			fmt.Print("a ")
		case <-ready: // b
			fmt.Print("b ")
		case <-ready: // c
			fmt.Print("c ")
		}
	}
}

func TestRandom(t *testing.T) {
	fmt.Println(rand.Intn(1000))
	fmt.Println(v2.IntN(1000))
	fmt.Println(library.Draw())
	fmt.Println(library.DrawInBackground())
	fmt.Println(crypto.Int(crypto.Reader, big.NewInt(256)))
	fmt.Println(initial)
	var workers sync.WaitGroup
	for i := 0; i < 2; i++ {
		workers.Add(1)
		go func() {
			defer workers.Done()
			for j := 0; j < 150; j++ {
				rand.Float64()
			}
		}()
	}
	workers.Wait()
}

func TestWall(t *testing.T) {
	now := time.Now()
	fmt.Println(now.Nanosecond(), now.Unix(), time.Now().Before(now))
	time.Sleep(48 * time.Hour)
}

func TestWallAgain(t *testing.T) { TestWall(t) }

func TestOvertaken(t *testing.T) {
	var d Door
	results := make(chan int, 1)
	var workers sync.WaitGroup
	for _, work := range []func(){
		func() { d.Turn() },
		func() { d.Lock() },
		func() { results <- 1 },
	} {
		workers.Add(1)
		go func() {
			defer workers.Done()
			work()
		}()
	}
	for i := 0; i < 200; i++ {
		_ = d.Turned()
		_ = d.Locked()
		select {
		case <-results:
		default:
		}
	}
	workers.Wait()
}
