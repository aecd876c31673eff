// Moves the traces of a run that has ended into a folder, with the names and limits of the Rust recorder.
//
// run.earlier has the runs that were recorded as run.pscope, numbered from 1. Run 3 is 3.pscope and its siblings.

package rt

import (
	"fmt"
	"os"
	"path/filepath"
	"sort"
	"strconv"
	"strings"
)

const (
	// The latest runs are kept whatever their size, so that a crash outlasts the restarts that follow it.
	runsAlwaysKept = 5
	// Older runs are deleted while the folder is larger, so that a server in a crash loop cannot fill the disk.
	maxEarlierBytes = 1 << 30
)

type earlierFile struct {
	run  int
	path string
	size int64
}

// moveToEarlier moves the trace at path, and those of its siblings that a recorder has named.
func moveToEarlier(path string, siblings []string) error {
	folder := strings.TrimSuffix(path, filepath.Ext(path)) + ".earlier"
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return err
	}
	number := 1
	if files := earlierFiles(folder); len(files) > 0 {
		number = files[len(files)-1].run + 1
	}
	stem := filepath.Join(folder, strconv.Itoa(number))
	for _, sibling := range siblings {
		suffix := strings.TrimPrefix(filepath.Base(sibling), strings.TrimSuffix(filepath.Base(path), traceSuffix))
		// A user may number traces too.
		if pid, ok := writerOf(sibling); !ok || !hasID(suffix, pid) {
			continue
		}
		if err := os.Rename(sibling, stem+suffix); err != nil {
			return err
		}
	}
	// This comes last, because another process may begin the new run as soon as the path is free.
	if err := os.Rename(path, stem+traceSuffix); err != nil {
		return err
	}
	pruneEarlier(folder, maxEarlierBytes)
	return nil
}

// earlierFiles lists the traces in folder, those of the oldest run first.
func earlierFiles(folder string) (files []earlierFile) {
	entries, _ := os.ReadDir(folder)
	for _, entry := range entries {
		number, _, _ := strings.Cut(entry.Name(), ".")
		first := number + traceSuffix
		if !isDigits(number) || entry.Name() != first && !isSibling(entry.Name(), first) {
			continue
		}
		if info, err := entry.Info(); err == nil {
			run, _ := strconv.Atoi(number)
			files = append(files, earlierFile{run, filepath.Join(folder, entry.Name()), info.Size()})
		}
	}
	sort.Slice(files, func(i, j int) bool { return files[i].run < files[j].run })
	return files
}

// pruneEarlier deletes the oldest runs until the rest fit in maxBytes, and says so.
func pruneEarlier(folder string, maxBytes int64) {
	files := earlierFiles(folder)
	beginsRun := func(i int) bool { return i == 0 || files[i-1].run != files[i].run }
	var total int64
	runs := 0
	for i, file := range files {
		total += file.size
		if beginsRun(i) {
			runs++
		}
	}
	for i, file := range files {
		if beginsRun(i) {
			if total <= maxBytes || runs <= runsAlwaysKept {
				return
			}
			runs--
		}
		total -= file.size
		if os.Remove(file.path) == nil {
			fmt.Fprintf(os.Stderr, "peerscope: deleted %s: the earlier runs take more than 1 GiB\n", file.path)
		}
	}
}
