package a

import (
	"context"
	"log/slog"
	"testing"

	"example.com/dialer"
)

func TestGuarded(t *testing.T) {
	if slog.Default().Enabled(context.Background(), slog.LevelDebug) {
		slog.Debug("decided")
	}
}

func TestDependency(t *testing.T) {
	slog.Info("listens", "port", 1)
	dialer.Dial(2)
}
