package main

import (
	"encoding/hex"
	"errors"
	"flag"
	"log/slog"
	"os"
	"strconv"
	"strings"
)

type Secret string

func (Secret) String() string { return "[redacted]" }

var key = flag.String("key", "", "")

var logger = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{
	ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == "token" {
			return slog.String("token", "[redacted]")
		}
		return a
	},
}))

func fromFile() string {
	text, _ := os.ReadFile(os.Getenv("SECRET_FILE"))
	return string(text)
}

func login(credential string) error {
	logger.Info("signing in", "user", "alice", "password", Secret(fromFile()), "token", fromFile())
	logger.Debug("retrying", "password", Secret(fromFile()), "token", fromFile())
	pin, _ := strconv.Atoi(os.Getenv("SECRET_PIN"))
	header := "Bearer " + credential[2:] + hex.EncodeToString([]byte(credential)) + *key
	if strings.HasPrefix(header, "Bearer live") || pin == 0 {
		return nil
	}
	return errors.New("refused")
}

func main() {
	flag.Parse()
	login(os.Getenv("SECRET_VARIABLE"))
}
