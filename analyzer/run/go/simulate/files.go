// Edits that make package os take the modification times of files from the virtual clock, and report operations on them
// and on environment variables.

package simulate

var fileEdits = []edit{
	atStart("os/file_unix.go", "tempDir", `if simDefaultTemp != "" && Getenv("TMPDIR") == "" { return simDefaultTemp }`),
	atStart("os/file_posix.go", "(f *File) write", stampIfWritten),
	atStart("os/file_posix.go", "(f *File) pwrite", stampIfWritten),
	atStart("os/file.go", "(f *File) ReadFrom", stampIfWritten),
	replace("os/file_posix.go", "func (f *File) Truncate(size int64) error {",
		"func (f *File) Truncate(size int64) (simErr error) { defer func() { f.simStampIf(simErr == nil) }();"),

	atStart("os/file.go", "OpenFile", "if flag&(O_CREATE|O_TRUNC) != 0 { defer simWatch(name, simParent(name))() }"),
	watching("os/file.go", "Mkdir", "name, simParent(name)"),
	watching("os/file.go", "Rename", "simParent(oldpath), simParent(newpath)"),
	watching("os/file_unix.go", "Truncate", "name"),
	watching("os/file_unix.go", "Remove", "simParent(name)"),
	watching("os/file_unix.go", "Link", "simParent(newname)"),
	watching("os/file_unix.go", "Symlink", "simParent(newname)"),
	watching("os/path.go", "RemoveAll", "simParent(path)"),

	atStart("os/root.go", "(r *Root) OpenFile", "if flag&(O_CREATE|O_TRUNC) != 0 { defer simWatchIn(r.Name(), name, simParent(name))() }").from(24),
	watchingInRoot("Mkdir", "name, simParent(name)").from(24),
	watchingInRoot("Remove", "simParent(name)").from(24),
	watchingInRoot("MkdirAll", "simWithParents(name)...").from(25),
	watchingInRoot("Rename", "simParent(oldname), simParent(newname)").from(25),
	watchingInRoot("Link", "simParent(newname)").from(25),
	watchingInRoot("Symlink", "simParent(newname)").from(25),
	watchingInRoot("RemoveAll", "simParent(name)").from(25),

	atStart("os/file.go", "OpenFile", "simUse(flag&simWriteFlags != 0, name)"),
	atStart("os/file.go", "Mkdir", "simUse(true, name)"),
	atStart("os/file.go", "Rename", "simUse(true, oldpath, newpath)"),
	atStart("os/file_unix.go", "Remove", "simUse(true, name)"),
	atStart("os/path.go", "RemoveAll", "simUse(true, path)"),
	atStart("os/stat.go", "Stat", "simUse(false, name)"),
	atStart("os/dir.go", "ReadDir", "simUse(false, name)"),
	atStart("os/file_posix.go", "(f *File) write", "f.simUse(true)"),
	atStart("os/file_posix.go", "(f *File) read", "defer f.simObserve(false)()"),
	atStart("os/file_posix.go", "(f *File) Close", "defer f.simObserve(true)()"),

	atStart("os/env.go", "Getenv", "defer simObserveVariable(false, key)()"),
	atStart("os/env.go", "LookupEnv", "defer simObserveVariable(false, key)()"),
	atStart("os/env.go", "Setenv", "defer simObserveVariable(true, key)()"),
	atStart("os/env.go", "Unsetenv", "defer simObserveVariable(true, key)()"),
}

const stampIfWritten = "defer func() { f.simStampIf(n > 0) }()"

// watching stamps those of the paths that the function creates or modifies.
func watching(file, function, paths string) edit {
	return atStart(file, function, "defer simWatch("+paths+")()")
}

func watchingInRoot(method, paths string) edit {
	return atStart("os/root.go", "(r *Root) "+method, "defer simWatchIn(r.Name(), "+paths+")()")
}
