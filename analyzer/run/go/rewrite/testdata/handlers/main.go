package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"reflect"
	"runtime"
	"time"
)

var ctx = context.Background()

// custom passes each record to a function.
type custom struct {
	handle func(slog.Record)
	attrs  []slog.Attr
}

func (*custom) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelInfo }
func (h *custom) WithGroup(string) slog.Handler                  { return &custom{h.handle, h.attrs} }
func (h *custom) WithAttrs(attrs []slog.Attr) slog.Handler       { return &custom{h.handle, attrs} }

func (h *custom) Handle(_ context.Context, r slog.Record) error {
	h.handle(r)
	return nil
}

type middleware struct{ slog.Handler }

func (m middleware) Handle(ctx context.Context, r slog.Record) error { return m.Handler.Handle(ctx, r) }

type forgetful struct{ slog.Handler }

func (f *forgetful) WithAttrs([]slog.Attr) slog.Handler { return f }

// logAt is the wrapper that the documentation of log/slog recommends.
func logAt(l *slog.Logger, level slog.Level, message string, args ...any) {
	if !l.Enabled(ctx, level) {
		return
	}
	var pcs [1]uintptr
	runtime.Callers(2, pcs[:])
	r := slog.NewRecord(time.Time{}, level, message, pcs[0])
	r.Add(args...)
	l.Handler().Handle(ctx, r)
}

func main() {
	log.SetFlags(0)
	text := slog.NewTextHandler(io.Discard, nil)
	printing := custom{handle: func(r slog.Record) { fmt.Println(r.Message, r.NumAttrs()) }}
	own := slog.New(&printing).With("topic", "own")
	derived := text.WithAttrs([]slog.Attr{slog.String("topic", "attrs")})

	logAt(own, slog.LevelInfo, "wrapped", "n", 1)
	logAt(own, slog.LevelDebug, "skipped")
	slog.New(own.Handler()).Debug("given out")
	slog.New(derived.WithGroup("g")).Debug("derived", "n", 2)
	slog.New(printing.WithAttrs([]slog.Attr{slog.String("topic", "value")})).Info("by value")
	slog.New(middleware{derived}).Info("through")

	via := func(handle func(slog.Record)) *slog.Logger { return slog.New(&custom{handle: handle}) }
	via(func(r slog.Record) { text.Handle(ctx, slog.NewRecord(r.Time, r.Level, r.Message, r.PC)) }).Info("rebuilt")
	via(func(r slog.Record) { own.Info(r.Message) }).Info("forwarded")
	via(func(r slog.Record) { log.Printf("%v: %s", r.Level, r.Message) }).Info("printed")
	via(func(r slog.Record) { r.Add("tenant", 1); text.Handle(ctx, r) }).Info("extended")
	slog.New(&forgetful{}).With("lost", 1).Handler()
	var queue []slog.Record
	via(func(r slog.Record) { queue = append(queue, r.Clone()) }).Info("queued")
	middleware{text}.Handle(ctx, queue[0])

	inBackground := via(func(r slog.Record) {
		done := make(chan error)
		go func() { done <- text.Handle(ctx, slog.NewRecord(r.Time, r.Level, "re: "+r.Message, r.PC)) }()
		<-done
	})
	inBackground.Info("in the background")
	logAt(inBackground, slog.LevelInfo, "both")

	two := slog.NewRecord(time.Time{}, slog.LevelInfo, "fanned out", 0)
	for _, handler := range []slog.Handler{text, &printing} {
		handler.Handle(ctx, two.Clone())
	}
	fmt.Println(reflect.DeepEqual(two, slog.NewRecord(time.Time{}, slog.LevelInfo, "fanned out", 0)))

	slog.NewLogLogger(middleware{derived}, slog.LevelInfo).Print("bridged")
	slog.SetDefault(slog.New(middleware{own.Handler()}))
	log.Print("default")
}
