package a

import (
	"os"
	"testing"
)

var order string

func TestMain(m *testing.M) {
	status := m.Run()
	if order == "BA" {
		panic("a failure after the last test")
	}
	os.Exit(status)
}

func TestA(t *testing.T) { order += "A" }

func TestB(t *testing.T) { order += "B" }
