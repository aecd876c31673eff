// Package simulate turns the user's own Go runtime into a deterministic one with a virtual clock. It edits copies of
// a few files of the standard library, and adds those under _added, for a build overlay.
package simulate

import (
	"bytes"
	"embed"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// The minor versions of Go that the edits have been tested with. An anchor that still matches in a later runtime does
// not show that its scheduler has no new path around it.
const oldest, newest = 22, 26

//go:embed all:_added
var added embed.FS

// edit replaces each occurrence of an anchor in a file under GOROOT/src. In the replacement, $0 is the anchor.
type edit struct {
	file, anchor, replacement string
	since                     int // The first minor version that has the anchor.
}

// atStart inserts statements at the start of a function.
func atStart(file, function, statements string) edit {
	return edit{file: file, anchor: `(?m)^func ` + regexp.QuoteMeta(function) + `\(.*?\{`, replacement: "$0 " + statements + ";"}
}

func replace(file, old, replacement string) edit {
	return edit{file: file, anchor: regexp.QuoteMeta(old), replacement: replacement}
}

func (e edit) from(minor int) edit {
	e.since = minor
	return e
}

// Files returns the contents of the overlay by path. Edits keep the line numbers.
func Files(goroot string, minor int, goos, goarch string) (map[string][]byte, error) {
	if minor < oldest || minor > newest {
		return nil, fmt.Errorf("Go 1.%d is not supported (1.%d to 1.%d are)", minor, oldest, newest)
	}
	src, files := filepath.Join(goroot, "src"), map[string][]byte{}
	for _, edits := range [][]edit{clockEdits, schedulerEdits, randomEdits, outsideEdits(goos, goarch)} {
		for _, e := range edits {
			if minor < e.since {
				continue
			}
			path, anchor := filepath.Join(src, e.file), regexp.MustCompile(e.anchor)
			if files[path] == nil {
				files[path], _ = os.ReadFile(path)
			}
			if !anchor.Match(files[path]) {
				return nil, fmt.Errorf("%s is missing or differs from that of Go 1.%d", path, minor)
			}
			files[path] = anchor.ReplaceAll(files[path], []byte(e.replacement))
		}
	}
	return files, fs.WalkDir(added, "_added", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			content, _ := added.ReadFile(name)
			files[filepath.Join(src, strings.TrimPrefix(name, "_added"))] = bytes.Clone(content)
		}
		return err
	})
}
