package simulated

import (
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestWorksWithFileTimes(t *testing.T) {
	dir := t.TempDir()
	a, b, sub := filepath.Join(dir, "a"), filepath.Join(dir, "b"), filepath.Join(dir, "sub")
	modified := func(path string) (at time.Time) {
		if info, err := os.Stat(path); err == nil {
			at = info.ModTime()
		}
		return at
	}
	var f *os.File
	for i, step := range []struct {
		do            func()
		changed, kept string
	}{
		{func() { f, _ = os.Create(a) }, a, b},
		{func() { f.WriteString("text") }, a, dir},
		{func() { f.WriteAt([]byte("T"), 0) }, a, dir},
		{func() { f.Truncate(3) }, a, dir},
		{func() { os.Truncate(a, 2) }, a, dir},
		{func() { os.WriteFile(b, nil, 0o600) }, dir, a},
		{func() { f.Seek(0, 0); to, _ := os.OpenFile(b, os.O_WRONLY, 0); io.Copy(to, f); to.Close() }, b, a},
		{func() { os.OpenFile(a, os.O_CREATE, 0); os.Create(b) }, b, a},
		{func() { os.MkdirAll(filepath.Join(sub, "inner"), 0o700) }, sub, a},
		{func() { os.Link(a, filepath.Join(sub, "link")) }, sub, a},
		{func() { os.Rename(b, filepath.Join(sub, "b")) }, dir, a},
		{func() { os.Remove(filepath.Join(sub, "b")); os.Remove(b) }, sub, dir},
		{func() { os.RemoveAll(sub) }, dir, a},
	} {
		time.Sleep(time.Second)
		start, before := time.Now().Truncate(time.Microsecond), modified(step.kept)
		step.do()
		if at := modified(step.changed); at.Before(start) || at.After(time.Now()) || !modified(step.kept).Equal(before) {
			t.Errorf("step %d at %v: the times are %v and %v", i, start, at, modified(step.kept))
		}
	}
	chosen := time.Unix(2e9, 0)
	os.Chtimes(a, chosen, chosen)
	if f.Close(); !modified(a).Equal(chosen) {
		t.Error("Chtimes had no effect:", modified(a))
	}
}

func TestWorksWithSync(t *testing.T) {
	dir, _ := os.Open(t.TempDir())
	file, _ := os.Create(filepath.Join(dir.Name(), "a"))
	pipe, _, _ := os.Pipe()
	if dir.Sync() != nil || file.Sync() != nil || pipe.Sync() == nil {
		t.Error("only a file or a directory can be synced")
	}
}
