package a

import (
	"math/rand"
	"testing"
)

func TestAlways(t *testing.T) { Vote(1, 2) }

func TestSometimes(t *testing.T) { Vote(0, rand.Intn(5)/4) }
