package a

import "testing"

func TestGet(t *testing.T) {
	box := &Mailbox{ready: make(chan bool, 1)}
	go box.Put(7)
	if box.Get() != 7 {
		t.Fatal("wrong value")
	}
}
