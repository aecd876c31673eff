// Counts the syncs of C code, for which inotify has no event. These functions take the place of those of the C library.
// They are weak, because the program may have its own.

#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <stdint.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#define REPLACEMENT __attribute__((weak))

uint32_t x_cgo_peerscope_syncs;

static int counted(long result) {
	if (result == 0) {
		__atomic_add_fetch(&x_cgo_peerscope_syncs, 1, __ATOMIC_RELAXED);
	}
	return result;
}

REPLACEMENT int fsync(int descriptor) { return counted(syscall(SYS_fsync, descriptor)); }
REPLACEMENT int fdatasync(int descriptor) { return counted(syscall(SYS_fdatasync, descriptor)); }
REPLACEMENT int syncfs(int descriptor) { return counted(syscall(SYS_syncfs, descriptor)); }
REPLACEMENT void sync(void) { counted(syscall(SYS_sync)); }
REPLACEMENT int msync(void *address, size_t length, int flags) { return counted(syscall(SYS_msync, address, length, flags)); }
