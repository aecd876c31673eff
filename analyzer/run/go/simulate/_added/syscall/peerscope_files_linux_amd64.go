// The numbers of the calls on files that package syscall lacks on some architecture.

package syscall

const (
	simSyncfs        = 306
	simRenameat2     = 316
	simCopyFileRange = 326
	simPwritev2      = 328

	// Go itself uses their successors, but C that is translated to Go does not.
	simOpen      = SYS_OPEN
	simCreat     = SYS_CREAT
	simMkdir     = SYS_MKDIR
	simMknod     = SYS_MKNOD
	simLink      = SYS_LINK
	simSymlink   = SYS_SYMLINK
	simRename    = SYS_RENAME
	simUnlink    = SYS_UNLINK
	simRmdir     = SYS_RMDIR
	simChmod     = SYS_CHMOD
	simChown     = SYS_CHOWN
	simLchown    = SYS_LCHOWN
	simUtime     = SYS_UTIME
	simUtimes    = SYS_UTIMES
	simFutimesat = SYS_FUTIMESAT
)
