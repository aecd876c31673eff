//go:build linux

package rt

import (
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"testing"
)

type testDisk struct {
	nodeDisk
	t *testing.T
}

func newTestDisk(t *testing.T, seed int) *testDisk {
	d := &testDisk{nodeDisk{root: t.TempDir() + "/0", dice: dice(mix(uint64(seed), 1))}, t}
	d.check(d.format())
	return d
}

func (d *testDisk) check(err error) {
	if d.t.Helper(); err != nil {
		d.t.Fatal(err)
	}
}

func (d *testDisk) path(name string) string { return filepath.Join(d.data(), name) }

func (d *testDisk) change(c *diskChange, do func() error) {
	var gap diskGap
	if c.kind == writesFile || c.kind == truncatesFile {
		var old syscall.Stat_t
		d.check(syscall.Stat(c.path, &old))
		gap = d.prepareEdit(c, c.path, &old)
	} else {
		gap = d.prepareNames(c)
	}
	if gap != "" {
		d.t.Fatal(gap)
	}
	d.check(do())
	d.add(c)
}

func (d *testDisk) write(name string, offset int64, text string) {
	path := d.path(name)
	if _, err := os.Stat(path); err != nil {
		d.change(&diskChange{kind: createsName, path: path}, func() error { return os.WriteFile(path, nil, 0o600) })
	}
	d.change(&diskChange{kind: writesFile, path: path, offset: offset, size: int64(len(text))}, func() error {
		f, _ := os.OpenFile(path, os.O_WRONLY, 0)
		defer f.Close()
		_, err := f.WriteAt([]byte(text), offset)
		return err
	})
}

func (d *testDisk) truncate(name string, size int64) {
	d.change(&diskChange{kind: truncatesFile, path: d.path(name), offset: size}, func() error { return os.Truncate(d.path(name), size) })
}

func (d *testDisk) rename(from, to string) {
	d.change(&diskChange{kind: renames, path: d.path(from), newPath: d.path(to)}, func() error { return os.Rename(d.path(from), d.path(to)) })
}

func (d *testDisk) contents() map[string]string {
	all := map[string]string{}
	filepath.WalkDir(d.data(), func(path string, entry fs.DirEntry, _ error) error {
		if text, err := os.ReadFile(path); err == nil {
			all[entry.Name()] = string(text)
		}
		return nil
	})
	return all
}

func (d *testDisk) expectAfterLoss(at uint64, want map[string]string) {
	d.t.Helper()
	if _, gaps := d.losePower(at, false); len(gaps) > 0 {
		d.t.Fatal(gaps)
	}
	if !reflect.DeepEqual(d.contents(), want) {
		d.t.Errorf("the disk has %q; expected %q", d.contents(), want)
	}
}

func TestALossOfPowerUndoesAnyChangesSinceTheLastSync(t *testing.T) {
	for seed := 0; seed < 50; seed++ {
		d := newTestDisk(t, seed)
		var synced map[string]string
		for step := 0; step < 30; step++ {
			if step == 10 {
				d.syncAll()
				synced = d.contents()
			}
			name, other := string(rune('a'+d.below(3))), string(rune('a'+d.below(3)))
			switch _, exists := d.contents()[name]; {
			case exists && d.below(4) == 0:
				d.truncate(name, int64(d.below(20)))
			case exists && d.below(4) == 0 && name != other:
				d.rename(name, other)
			case exists && d.below(4) == 0:
				d.change(&diskChange{kind: removesName, path: d.path(name)}, func() error { return os.Remove(d.path(name)) })
			default:
				d.write(name, int64(d.below(20)), strings.Repeat(other, d.below(9)))
			}
		}
		d.expectAfterLoss(0, synced)
	}
}

func TestAnySyncCommitsNamesAndSizesButNoOtherContents(t *testing.T) {
	d := newTestDisk(t, 0)
	d.write("next", 0, "lost")
	d.rename("next", "state")
	d.write("mapped", 0, "")
	d.truncate("mapped", 2)
	d.write("log", 0, "kept")
	d.sync(d.files[len(d.files)-1].inode, d.changes)
	d.expectAfterLoss(0, map[string]string{"state": "", "mapped": "\x00\x00", "log": "kept"})
}

func TestASyncOfTheJournalKeepsSizesAndNoData(t *testing.T) {
	for seed := 0; seed < 50; seed++ {
		d := newTestDisk(t, seed)
		durable := strings.Repeat("o", 10)
		d.write("file", 0, durable)
		d.syncAll()
		journaled := durable // As if there were only the truncations.
		for step := 0; step < 20; step++ {
			switch d.below(4) {
			case 0:
				size := d.below(20)
				d.truncate("file", int64(size))
				journaled = (journaled + strings.Repeat("\x00", size))[:size]
			case 1:
				d.sync(noFile, d.changes)
				durable = journaled
			default:
				d.write("file", int64(d.below(20)), strings.Repeat("n", 1+d.below(8)))
			}
		}
		d.expectAfterLoss(0, map[string]string{"file": durable})
	}
}

func TestUndoingFollowsNoLinkThatTheModelHasNotSeen(t *testing.T) {
	d := newTestDisk(t, 0)
	outside := t.TempDir() + "/moved"
	d.check(os.Mkdir(d.path("folder"), 0o700))
	d.write("folder/file", 0, "kept")
	d.check(os.Rename(d.path("folder"), outside))
	d.check(os.Symlink(outside, d.path("folder")))
	_, gaps := d.losePower(0, false)
	text, _ := os.ReadFile(outside + "/file")
	if string(text) != "kept" || !reflect.DeepEqual(gaps, []diskGap{gapCrossing, gapFailed}) {
		t.Errorf("the file has %q, and the gaps are %q", text, gaps)
	}
}

func TestOldChangesAreWrittenBack(t *testing.T) {
	d := newTestDisk(t, 0)
	d.write("log", 0, "kept")
	d.expectAfterLoss(writebackTime, map[string]string{"log": "kept"})
}

func TestAWriteTearsOnlyBetweenSectors(t *testing.T) {
	sizes := map[int]bool{}
	for seed := 0; seed < 60; seed++ {
		d := newTestDisk(t, seed)
		d.write("log", 0, strings.Repeat("a", 100))
		d.syncAll()
		d.write("log", 100, strings.Repeat("b", 1400))
		d.losePower(0, true)
		sizes[len(d.contents()["log"])] = true
	}
	if !reflect.DeepEqual(sizes, map[int]bool{100: true, 512: true, 1024: true, 1500: true}) {
		t.Error(sizes)
	}
}

func TestOneLineHasAnOriginForEachKindOfFile(t *testing.T) {
	origin := func(path string) uint64 { return (&diskChange{site: &Site{Src: "store.go:7"}, path: path}).origin() }
	if origin("/0/001.log") != origin("/1/002.log") {
		t.Error("the numbered files of two nodes have different origins")
	}
	if origin("/0/001.log") == origin("/0/MANIFEST") {
		t.Error("a log and a manifest have one origin")
	}
}
