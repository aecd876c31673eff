package a

import (
	"log/slog"
	"testing"
)

// Two functions cannot be compared.
func TestDecides(t *testing.T) {
	slog.Info("decided", "value", func() int { return 1 })
	slog.Info("decided", "value", func() int { return 2 })
}
