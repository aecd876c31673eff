package main

import (
	"os"
	"testing"
)

func TestLogin(t *testing.T) {
	if err := login(os.Getenv("SECRET_VARIABLE")); err != nil {
		t.Fatal(err)
	}
}
