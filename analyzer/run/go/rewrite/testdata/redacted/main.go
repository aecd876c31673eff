package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"os"
	"strings"
)

const hunter, redacted = "hunter2", "[redacted]"

type secret string

func (secret) String() string { return redacted }

type key string

func (key) MarshalText() ([]byte, error) { return []byte(redacted), nil }

type formatted struct{ Text string }

func (formatted) Format(out fmt.State, _ rune) { io.WriteString(out, redacted) }

type login struct {
	User     string
	Password secret
	Attempt  int
}

type account struct {
	Name string
	Hash string `json:"-"`
	salt string
}

func withoutTime(_ []string, a slog.Attr) slog.Attr {
	if a.Key == slog.TimeKey {
		return slog.Attr{}
	}
	return a
}

func replace(groups []string, a slog.Attr) slog.Attr {
	switch a.Key {
	case "token":
		return slog.String(a.Key, redacted)
	case "drop":
		return slog.Attr{}
	case slog.MessageKey:
		return slog.String(a.Key, strings.ReplaceAll(a.Value.String(), hunter, redacted))
	}
	return withoutTime(groups, a)
}

type redacting struct{ slog.Handler }

func (h redacting) Handle(ctx context.Context, r slog.Record) error {
	clean := slog.NewRecord(r.Time, r.Level, r.Message, r.PC)
	r.Attrs(func(a slog.Attr) bool {
		clean.AddAttrs(replace(nil, a))
		return true
	})
	return h.Handler.Handle(ctx, clean)
}

type terse struct{ slog.Handler }

func (terse) Handle(_ context.Context, r slog.Record) error {
	_, err := fmt.Println(r.Message)
	return err
}

type fatal struct{ slog.Handler }

func (fatal) Handle(context.Context, slog.Record) error {
	os.Exit(0)
	return nil
}

const Debug = false

func DPrintf(format string, args ...any) {
	if Debug {
		log.Printf(format, args...)
	}
}

func main() {
	plain := slog.New(slog.NewTextHandler(io.Discard, nil))
	plain.Info("by type", "user", "alice", "password", secret(hunter), "key", key(hunter))
	plain.Info("nested", "login", login{"alice", hunter, 1000})
	plain.Debug("disabled type", "user", "alice", "password", secret(hunter), "key", key(hunter))
	slog.New(slog.NewJSONHandler(io.Discard, nil)).Debug("skipped by json", "account", account{"alice", hunter, hunter})

	replacing := slog.New(slog.NewTextHandler(os.Stdout, &slog.HandlerOptions{ReplaceAttr: replace}))
	replacing.With("token", hunter).Info("replaced", "user", "alice", slog.Group("g", "token", hunter, "n", 1000))
	replacing.Info("removed", "drop", hunter, "user", "alice")
	replacing.Debug("disabled replace", "token", hunter, "n", 3)
	replacing.Debug("hidden peer", "peer", hunter)
	replacing.Info("printed peer", "peer", "n1")
	replacing.Debug("known peer", "peer", "n1")
	replacing.Info(fmt.Sprint("message ", hunter))
	replacing.Debug(fmt.Sprint("disabled ", hunter))
	slog.NewLogLogger(replacing.Handler(), slog.LevelInfo).Print("bridged ", hunter)

	slog.New(redacting{plain.Handler()}).Info("wrapped", "token", hunter, "user", "alice")
	slog.New(terse{plain.Handler()}).Info("own handler", "token", hunter, "n", 3)
	DPrintf("silent %s %v %v", "alice", secret(hunter), formatted{hunter})
	slog.New(fatal{plain.Handler()}).Error("exits", "token", hunter)
}
