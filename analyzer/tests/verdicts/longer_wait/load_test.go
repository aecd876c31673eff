package a

import "testing"

func TestSleep(t *testing.T) {
	if !LoadAndSleep() {
		t.Fatal("not loaded")
	}
}

func TestTimer(t *testing.T) {
	if !LoadWithTimer(make(chan bool)) {
		t.Fatal("not loaded")
	}
}

func TestTimeout(t *testing.T) {
	if !LoadWithTimeout() {
		t.Fatal("not loaded")
	}
}
