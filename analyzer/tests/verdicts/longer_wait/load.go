package a

import "time"

const wait = time.Millisecond

func load() chan bool {
	done := make(chan bool, 1)
	go func() { done <- true }()
	return done
}

func LoadAndSleep() bool {
	done := load()
	time.Sleep(wait)
	return len(done) == 1
}

func LoadWithTimer(cancel chan bool) bool {
	done := load()
	select {
	case <-cancel:
	case <-time.After(wait):
	}
	return len(done) == 1
}

func LoadWithTimeout() bool {
	select {
	case <-load():
		return true
	case <-time.After(wait):
		return false
	}
}
