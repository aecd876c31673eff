// Edits that report which kinds of choice a program makes, and which paths it changes. The hooks for new goroutines,
// select and math/rand are in the added functions that draw for them.

package simulate

var choiceEdits = []edit{
	atStart("testing/testing.go", "(t *T) Parallel", "simParallel(t.level)"),

	// Go 1.24 and 1.25 have both implementations of maps.
	replace("runtime/map.go", "r := uintptr(rand())", "if h.count > 1 { simChooseMapOrder() }; $0").until(25),
	replace("internal/runtime/maps/table.go", "it.entryOffset = rand()", "if m.used > 1 { simChooseMapOrder() }; $0").from(24),
	atStart("internal/sync/hashtriemap.go", "(ht *HashTrieMap[K, V]) Range", "simChooseMapOrder()").from(24),

	atStart("crypto/internal/sysrand/rand.go", "Read", "simChooseRandom()").from(24),

	atStart("time/time.go", "Now", "simReadWall()"),
	atStart("time/time.go", "Since", "simReadInterval()"),
	atStart("time/time.go", "Until", "simReadInterval()"),
	atStart("time/sleep.go", "when", "simReadInterval()"), // Every timer and ticker calls it.
	atStart("runtime/time.go", "timeSleep", "PeerscopeChoose(PeerscopeClock); defer simWoke()"),
	atStart("os/types_unix.go", "(fs *fileStat) ModTime", "simChooseClock()"),
}

var writeEdits = []edit{
	replace("os/tempfile.go", "name := prefix + nextRandom() + suffix", "$0; simOwnPath(name)"),

	atStart("os/file.go", "OpenFile", "if flag&simWriteFlags != 0 { simWrite(name) }"),
	writing("os/file.go", "Mkdir", "name"),
	writing("os/file.go", "Rename", "oldpath, newpath"),
	writing("os/file.go", "Chmod", "name"),
	writing("os/file_posix.go", "Chtimes", "name"),
	writing("os/file_unix.go", "Truncate", "name"),
	writing("os/file_unix.go", "Remove", "name"),
	writing("os/file_unix.go", "Link", "newname"),
	writing("os/file_unix.go", "Symlink", "newname"),
	writing("os/path.go", "RemoveAll", "path"),

	atStart("os/root.go", "(r *Root) OpenFile", "if flag&simWriteFlags != 0 { simWriteIn(r.Name(), name) }").from(24),
	writingInRoot("Mkdir", "name").from(24),
	writingInRoot("Remove", "name").from(24),
	writingInRoot("MkdirAll", "name").from(25),
	writingInRoot("Rename", "oldname, newname").from(25),
	writingInRoot("Chmod", "name").from(25),
	writingInRoot("Chtimes", "name").from(25),
	writingInRoot("Link", "newname").from(25),
	writingInRoot("Symlink", "newname").from(25),
	writingInRoot("RemoveAll", "name").from(25),
}

func writing(file, function, paths string) edit {
	return atStart(file, function, "simWrite("+paths+")")
}

func writingInRoot(method, paths string) edit {
	return atStart("os/root.go", "(r *Root) "+method, "simWriteIn(r.Name(), "+paths+")")
}
