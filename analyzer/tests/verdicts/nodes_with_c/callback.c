#include <fcntl.h>
#include <unistd.h>

#include "_cgo_export.h"

void save_after_callback(const char *path) {
	callback();
	close(open(path, O_WRONLY | O_CREAT, 0600));
}
