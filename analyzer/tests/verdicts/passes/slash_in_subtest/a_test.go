package a

import (
	"testing"
)

func TestFiles(t *testing.T) {
	files := make(chan string, 1)
	inTask := func(work func()) {
		done := make(chan bool)
		go func() { work(); close(done) }()
		<-done
	}
	t.Run("create a/b", func(t *testing.T) { inTask(func() { files <- "a/b" }) })
	t.Run("find a/b", func(t *testing.T) {
		if inTask(func() {}); len(files) == 0 {
			t.Fatal("no file")
		}
	})
}
