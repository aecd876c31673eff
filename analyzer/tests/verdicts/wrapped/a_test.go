package a

import (
	"os"
	"testing"
)

func TestGood(t *testing.T) {}

func TestBad(t *testing.T) { t.Fatal("broken") }

func TestVariable(t *testing.T) {
	if os.Getenv("name") != "a\nb=c" {
		t.Fatal("the variable has changed")
	}
}
