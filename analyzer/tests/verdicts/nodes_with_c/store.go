// Package a has a store whose files are written by C.
package a

/*
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

int factor = 3;
static int scale(int number) { return factor * number; }

static void save(const char *path, const char *text) {
	int file = open(path, O_WRONLY | O_CREAT | O_TRUNC, 0600);
	if (write(file, text, strlen(text)) >= 0) fsync(file);
	close(file);
}

// As SQLite does, it keeps the file open, and remembers its lock by inode.
static int lock(const char *path) {
	static ino_t locked[100];
	static int count;
	struct stat status;
	fstat(open(path, O_RDWR | O_CREAT, 0600), &status);
	for (int i = 0; i < count; i++) {
		if (locked[i] == status.st_ino) return 0;
	}
	locked[count++] = status.st_ino;
	return 1;
}

// As LevelDB does, it remembers its lock by path.
static int lock_path(char *path) {
	static char *locked[100];
	static int count;
	close(open(path, O_RDWR | O_CREAT, 0600));
	for (int i = 0; i < count; i++) {
		if (strcmp(locked[i], path) == 0) return 0;
	}
	locked[count++] = path;
	return 1;
}

static int enter(void) {
	static int entries;
	return ++entries;
}
*/
import "C"

var nine = C.scale(C.factor)

// Compute uses no file.
func Compute() bool { return nine == 9 && C.factor == 3 && C.scale(2) == 6 }

func Save(path, text string) { C.save(C.CString(path), C.CString(text)) }

func Lock(path string) bool { return C.lock(C.CString(path)) == 1 }

func LockPath(path string) bool { return C.lock_path(C.CString(path)) == 1 }

func Sync(descriptor uintptr) bool { return C.fsync(C.int(descriptor)) == 0 }

// IsFirstUse is true once in a process.
func IsFirstUse() bool { return C.enter() == 1 }

func Sleep() { C.sleep(20) }
