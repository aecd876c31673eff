package values

import (
	"sync"
	"testing"
	"time"

	"example.test/values/shelf"
)

func TestCopiedMap(t *testing.T) {
	s := NewStock()
	s.Keep(1, 5)
	for id := 2; id < 9; id++ {
		s.Order(id)
	}
	if s.Copy().Order(1).Balance != 5 {
		t.FailNow()
	}
}

func TestSkippedEntry(t *testing.T) {
	s := NewStock()
	s.Add(1, "nail")
	s.Add(2, "nail")
	if s.Add(1, "nail") {
		t.Fatal("added twice")
	}
}

func TestSkippedUpdate(t *testing.T) {
	s := &Stock{history: []int{1, 2, 3}}
	s.Forget(5)
	if end := s.End(); end != 5 {
		t.Fatal(end)
	}
}

func TestBusyWait(t *testing.T) {
	s := NewStock()
	time.AfterFunc(20*time.Millisecond, s.Close)
	if left := s.Drain(); left != 0 {
		t.Fatal(left)
	}
}

func TestWaitingHandler(t *testing.T) {
	client, done := NewStock().Connect(), make(chan error, 1)
	go func() { done <- client.Call("Stock.Await", 0, &Receipt{}) }()
	select {
	case <-done:
	case <-time.After(time.Second):
		t.Fatal("no reply")
	}
}

func TestBackHome(t *testing.T) {
	s := &shelf.Shelf{}
	Fill(s, 1)
	if items := s.Items(); items != 1 {
		t.Fatal(items)
	}
}

func TestChosenSend(t *testing.T) {
	results := make(chan string)
	go Check(13, 3, results)
	if result := <-results; result == "ok" {
		t.Fatal(result)
	}
}

func TestLongWait(t *testing.T) {
	s := NewStock()
	go s.Ship(sync.NewCond(&sync.Mutex{}))
	for i := 0; i < 5; i++ {
		time.Sleep(time.Second)
		if s.Count(1); s.IsShipped() {
			return
		}
	}
	t.Fatal("not shipped")
}
