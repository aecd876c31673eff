package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
)

type secret string

func (secret) LogValue() slog.Value {
	fmt.Println("resolved")
	return slog.StringValue("hidden")
}

type ballot struct{ round, by int }

func withoutTime(_ []string, a slog.Attr) slog.Attr {
	if a.Key == slog.TimeKey {
		return slog.Attr{}
	}
	return a
}

func main() {
	log.SetFlags(log.Lshortfile)
	ctx := context.Background()
	defer slog.Warn("deferred")
	slog.Info("plain {n}", "n", -1, "ok", true, "err", errors.New("no"), "data", []byte("a\xff"))
	slog.DebugContext(ctx, "disabled", "key", secret("hunter2"), "ballot", ballot{2, 1})
	handler := slog.NewJSONHandler(os.Stdout, &slog.HandlerOptions{AddSource: true, ReplaceAttr: withoutTime})
	node := slog.New(handler).With("peer", 1, "topic", "decide")
	node.WithGroup("txn").With("id", 7).LogAttrs(ctx, slog.LevelError, "grouped", slog.Group("by", "peer", 2))
	node.Log(ctx, slog.LevelError, "reserved", "topic", "panic")
	var indirect interface{ Info(string, ...any) } = node
	value := indirect.Info
	value("indirect", "peer", "b")
}
