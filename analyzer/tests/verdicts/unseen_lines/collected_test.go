package a

import (
	"context"
	"io"
	"log/slog"
	"runtime"
	"testing"
	"time"
)

// collector makes the records of its lines in pairs, and at the end.
type collector struct {
	pc     [1]uintptr
	values []int
}

func (c *collector) log(value int) {
	runtime.Callers(2, c.pc[:])
	c.values = append(c.values, value)
	if len(c.values) == 2 {
		c.flush()
	}
}

func (c *collector) flush() {
	for _, value := range c.values {
		record := slog.NewRecord(time.Now(), slog.LevelInfo, "decided", c.pc[0])
		record.Add("value", value)
		slog.NewTextHandler(io.Discard, nil).Handle(context.Background(), record)
	}
	c.values = nil
}

func TestCollected(t *testing.T) {
	var c collector
	for _, value := range []int{1, 1, 2} {
		c.log(value)
	}
	c.flush()
}
