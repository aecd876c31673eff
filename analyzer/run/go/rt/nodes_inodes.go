//go:build linux

// Replaces files with equal copies, which have new inodes. Whatever still has the old ones open no longer affects them.

package rt

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// renewOpenFiles replaces each file below a directory that this process has open. Hard links within it stay links.
func renewOpenFiles(directory string) error {
	open, err := openFiles()
	if err != nil {
		return err
	}
	copies := make([]string, len(open))
	return filepath.Walk(directory, func(path string, info fs.FileInfo, err error) error {
		if err != nil || !info.Mode().IsRegular() {
			return err
		}
		for i := range open {
			if !os.SameFile(open[i], info) {
				continue
			}
			if copies[i] != "" {
				return errors.Join(os.Remove(path), os.Link(copies[i], path))
			}
			copies[i] = path
			return renewFile(path, info)
		}
		return nil
	})
}

func openFiles() (open []fs.FileInfo, err error) {
	entries, err := os.ReadDir("/proc/self/fd")
	for _, entry := range entries {
		// The descriptor of that listing has been closed.
		if info, err := os.Stat("/proc/self/fd/" + entry.Name()); err == nil {
			open = push(open, info)
		}
	}
	return open, err
}

func renewFile(path string, info fs.FileInfo) error {
	old, err := os.Open(path)
	if err != nil {
		return err
	}
	defer old.Close()
	if err := os.Remove(path); err != nil {
		return err
	}
	renewed, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(
		copyData(renewed, old),
		renewed.Truncate(info.Size()),
		renewed.Chmod(info.Mode()),
		renewed.Close(),
		os.Chtimes(path, info.ModTime(), info.ModTime()),
	)
}

// copyData skips holes. A database such as LMDB reserves gigabytes in a sparse file.
func copyData(to, from *os.File) error {
	const nextData, nextHole = 3, 4 // SEEK_DATA and SEEK_HOLE
	for end := int64(0); ; {
		start, err := from.Seek(end, nextData)
		if errors.Is(err, syscall.ENXIO) {
			return nil
		}
		if err != nil {
			return err
		}
		if end, err = from.Seek(start, nextHole); err != nil {
			return err
		}
		if _, err := io.Copy(io.NewOffsetWriter(to, start), io.NewSectionReader(from, start, end-start)); err != nil {
			return err
		}
	}
}
