// Keeps the newest value of each key that one node has seen, in a log on its disk.

package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
)

// entry is a value with its version. Of two concurrent writes, the larger value wins.
type entry struct {
	version int
	value   string
}

func (e entry) replaces(old entry) bool {
	return e.version > old.version || e.version == old.version && e.value > old.value
}

type table struct {
	mu      sync.Mutex
	entries map[string]entry
	log     *os.File
}

func openTable(dir string) (*table, error) {
	folder, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	defer folder.Close()
	t := &table{entries: map[string]entry{}}
	if t.log, err = os.OpenFile(filepath.Join(dir, "log"), os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o600); err != nil {
		return nil, err
	}
	text, err := io.ReadAll(t.log)
	if err != nil {
		return nil, err
	}
	lines := strings.Split(string(text), "\n")
	whole, torn := lines[:len(lines)-1], lines[len(lines)-1]
	for _, line := range whole {
		m, err := parse(line)
		if err != nil {
			return nil, err
		}
		t.entries[m.key] = m.entry
	}
	return t, errors.Join(t.log.Truncate(int64(len(text)-len(torn))), t.log.Sync(), folder.Sync())
}

func (t *table) load(key string) entry {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.entries[key]
}

func (t *table) save(m message) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !m.replaces(t.entries[m.key]) {
		return
	}
	_, err := fmt.Fprintln(t.log, m)
	if err == nil && bug != "no-sync" {
		err = t.log.Sync()
	}
	if err != nil {
		// The log may now end in half a line, which only a restart removes.
		panic(err)
	}
	t.entries[m.key] = m.entry
}
