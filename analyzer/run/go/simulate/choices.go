// Edits that report the choices of a program, let the plan decide them, and report which paths the program changes.
// The hooks for new goroutines, select and math/rand are in the added functions that draw for them.

package simulate

const maps = "internal/runtime/maps/"

var choiceEdits = []edit{
	atStart("testing/testing.go", "(t *T) Parallel", "simParallel(t.level); defer simResumeParallel(t.level)"),

	// Go 1.24 and 1.25 have both implementations of maps.
	replace("runtime/map.go", "r := uintptr(rand())", "$0; var simOffset uint64; var simMatched bool; "+
		"if h.count > 1 { simOffset, simMatched = simChooseIteration() }; if simMatched { r = uintptr(simOffset) }").until(25),
	replace("runtime/map.go", "iterator|oldIterator)\n\t}\n\n\tmapiternext(it)", "$0; if simMatched { simGaveKey(t.Key, it.key) }").until(25),
	replace(maps+"table.go", "it.clearSeq = m.clearSeq", "$0; if m.used > 1 { it.simChooseStart() }").from(24),
	replace("internal/sync/hashtriemap.go", "uintptr(runtime_rand())", "uintptr(simChooseSeed(runtime_rand()))").from(24),
	atStart("internal/sync/hashtriemap.go", "(ht *HashTrieMap[K, V]) Range", "simChooseMapOrder()").from(24),

	atStart("crypto/internal/sysrand/rand.go", "Read", "simChooseRandom()").from(24),

	reportingResults("math/rand/rand.go"),
	reportingResults("math/rand/v2/rand.go"),

	atStart("time/time.go", "Now", "simReadWall()"),
	atStart("time/time.go", "Since", "simReadInterval()"),
	atStart("time/time.go", "Until", "simReadInterval()"),
	atStart("time/sleep.go", "when", "d = simStartTimer(d)"), // Every timer and ticker calls it.
	atStart("runtime/time.go", "timeSleep", "PeerscopeChoose(PeerscopeClock); defer simWoke()"),
	atStart("os/types_unix.go", "(fs *fileStat) ModTime", "simChooseClock()"),
}

// objectEdits report the operations on objects whose locks and channels are inside the standard library.
var objectEdits = []edit{
	atStart("context/context.go", "WithDeadlineCause", "d = simDeadline(d)"),
	atStart("context/context.go", "(c *cancelCtx) cancel", `c.simObserve("cancel", true)`),
	atStart("context/context.go", "(c *cancelCtx) Err", `c.simObserve("Err", false)`),
	atStart("io/pipe.go", "(p *pipe) read", "p.simObserve(false)"),
	atStart("io/pipe.go", "(p *pipe) write", "p.simObserve(false)"),
	atStart("io/pipe.go", "(p *pipe) closeRead", "p.simObserve(true)"),
	atStart("io/pipe.go", "(p *pipe) closeWrite", "p.simObserve(true)"),
}

// reportingResults edits the top-level functions that return a single number.
func reportingResults(file string) edit {
	return edit{file: file, anchor: `(?m)^(func (?:Int|Uint|Float)\w*\(.*\{ return )(globalRand.*) \}$`, replacement: "${1}simGave($2) }"}
}

// hashSeedEdits let the plan replace the hash seed of a large map: when it is made, outgrows its first group, or
// becomes empty. The order of a smaller map does not depend on that seed.
func hashSeedEdits(minor int) []edit {
	suffix := ".go"
	if minor <= 25 {
		suffix = "_swiss.go"
	}
	growing := func(file, key string) edit {
		reseed := "if m.simReseed() { k := key; hash = typ.Hasher(" + key + ", m.seed) }; $0"
		return edit{file: maps + file, anchor: `(tab := )?m\.growToTable\(typ\)`, replacement: reseed}.from(24)
	}
	const byValue = "abi.NoEscape(unsafe.Pointer(&k))"
	return []edit{
		replace(maps+"map.go", "m.globalDepth = uint8(sys.TrailingZeros64(dirSize))", "m.simReseed(); $0").from(24),
		replace(maps+"map.go", "m.seed = uintptr(rand())", "$0; if m.dirLen > 0 { m.simReseed() }").from(24),
		growing("map.go", "k"),
		growing("runtime"+suffix, "k"),
		growing("runtime_fast32"+suffix, byValue),
		growing("runtime_fast64"+suffix, byValue),
		growing("runtime_faststr"+suffix, byValue),
	}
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
