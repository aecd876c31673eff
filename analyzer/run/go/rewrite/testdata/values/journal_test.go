package values

import (
	"testing"
	"time"
)

func expectLines(t *testing.T, j *Journal, count int) {
	if len(j.lines) != count {
		t.Fatal(j.lines)
	}
}

func TestEarlyExit(t *testing.T) {
	j := &Journal{}
	j.Copy([]int{1, 2, 3})
	expectLines(t, j, 3)
}

func TestIdleBranch(t *testing.T) {
	j := &Journal{}
	j.Add(-1, &Receipt{})
	expectLines(t, j, 0)
}

func TestCompanion(t *testing.T) {
	j := &Journal{}
	j.NextVolume()
	j.NextVolume()
	j.Write()
	j.SkipTo(7)
	if page := j.Write(); page != 1 {
		t.Fatal(page)
	}
}

func TestSwapped(t *testing.T) {
	j := &Journal{page: 3, volume: 1}
	j.Load(j.Save())
	t.Fatal("no value leads from here to the journal")
}

func TestTie(t *testing.T) {
	if name := Shortest(map[string]bool{"b": true, "c": true}); name != "a" {
		t.Fatal(name)
	}
}

func TestStaleTime(t *testing.T) {
	edits, done := make(chan int), make(chan bool, 1)
	defer close(edits)
	go Remind(time.Now().Add(2*time.Second), edits, done)
	time.Sleep(time.Second)
	edits <- 1
	select {
	case <-done:
	case <-time.After(1500 * time.Millisecond):
		t.Fatal("late")
	}
}

func TestDropped(t *testing.T) {
	j := &Journal{skipped: []int{1, 2}}
	j.Recover()
	expectLines(t, j, 2)
}
