//go:build peerscope

package main

import (
	"bufio"
	"fmt"
	"log"
	"log/slog"
	"os"
	"strings"
	"sync"
	"testing"

	"peerscope/nodes"
)

// lockedWriter puts an event between a line and its output.
type lockedWriter struct{ mu sync.Mutex }

func (w *lockedWriter) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return os.Stderr.Write(line)
}

func printInManyWays(*nodes.Node) {
	slog.New(slog.NewJSONHandler(&lockedWriter{}, nil)).Info(`locked "line"`)
	log.New(&lockedWriter{}, "", log.LstdFlags).Print("locked print")
	buffer := bufio.NewWriter(&lockedWriter{})
	slog.New(slog.NewTextHandler(buffer, nil)).Info("buffered line")
	buffer.WriteString("in the same write\n")
	buffer.Flush()
	slog.Debug("disabled line")
	fmt.Println("after a disabled line")
	fmt.Println(strings.Repeat("x", 500))
}

func TestOutputOfANode(t *testing.T) {
	var table sync.Map
	nodes.Scenario(t, nodes.System{
		Nodes:     1,
		InProcess: true,
		Start:     printInManyWays,
		Put:       func(_ *nodes.Node, key, value string) error { table.Store(key, value); return nil },
		Get: func(_ *nodes.Node, key string) (string, error) {
			value, _ := table.Load(key)
			text, _ := value.(string)
			return text, nil
		},
	})
}
