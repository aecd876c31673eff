// Package a has C code that starts a thread.
package a

/*
#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>

static sem_t turn;
static pthread_t flusher;

static void *flush(void *unused) {
	sem_wait(&turn);
	FILE *file = fopen("app.db", "w");
	if (file) fclose(file);
	return unused;
}

static void start_flusher(void) {
	if (flusher) return;
	sem_init(&turn, 0, 0);
	pthread_create(&flusher, 0, flush, 0);
}

static void finish_flusher(void) {
	sem_post(&turn);
	pthread_join(flusher, 0);
}
*/
import "C"

// StartFlusher starts a thread that empties app.db when FinishFlusher is called.
func StartFlusher() { C.start_flusher() }

func FinishFlusher() { C.finish_flusher() }
