#include <pthread.h>
#include <unistd.h>

#include "_cgo_export.h"

void callNow(void) { callback(); }

static void *callLater(void *seconds) {
	sleep((long)seconds);
	callback();
	return NULL;
}

void callFromThread(int seconds) {
	pthread_t thread;
	pthread_create(&thread, NULL, callLater, (void *)(long)seconds);
	if (seconds == 0) {
		pthread_join(thread, NULL);
	}
}
