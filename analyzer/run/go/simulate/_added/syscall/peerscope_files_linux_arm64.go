// The numbers of the calls on files that package syscall lacks on some architecture.

package syscall

const (
	simSyncfs        = 267
	simRenameat2     = 276
	simCopyFileRange = 285
	simPwritev2      = 287
)

// The kernel lacks these, so the numbers are our own.
const (
	simOpen = 1024 + iota
	simCreat
	simMkdir
	simMknod
	simLink
	simSymlink
	simRename
	simUnlink
	simRmdir
	simChmod
	simChown
	simLchown
	simUtime
	simUtimes
	simFutimesat
)
