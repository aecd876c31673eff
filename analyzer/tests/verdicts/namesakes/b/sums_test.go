package b

import (
	"testing"

	"a/check"
)

func TestDouble(t *testing.T) { check.Equal(t, Double(6), 12) }

func TestHalf(t *testing.T) { check.Equal(t, Half(6), 3) }
