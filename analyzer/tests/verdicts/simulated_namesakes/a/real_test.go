package a

import (
	"testing"

	"a/check"
)

func TestReal(t *testing.T) { check.IsReal(t) }
