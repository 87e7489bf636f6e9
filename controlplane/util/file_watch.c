/* SPDX-License-Identifier: BSD-3-Clause */
/* It polls, because inotify misses changes by other hosts, and would need a watch for each link of a path. */
#include "controlplane/util/file_watch.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "controlplane/util/deadline.h"
#include "storage/base/thread_start.h"

/* How long the owner waits for a thread that may hang in stat(). */
#define START_MS_MAX 5000u
#define STOP_MS_MAX 200u

struct file_watch {
	pthread_t thread;
	bool has_thread;
	sem_t has_begun;
	sem_t wake;
	int answer_fd;
	/* These five are read and changed atomically. */
	bool is_stopping;
	uint32_t changed;
	uint32_t asked_count;
	uint32_t answered_count;
	/* At the last answer, these files had a change that was not reported yet. */
	uint32_t unreported;
	uint32_t count;
	struct file_history histories[FILE_WATCH_COUNT_MAX];
	char paths[FILE_WATCH_COUNT_MAX][PATH_MAX];
};

static int64_t ns_of(struct timespec time)
{
	return time.tv_sec * INT64_C(1000000000) + time.tv_nsec;
}

static struct file_stamp stamp_of(const char *path)
{
	struct stat about;

	if (!path[0] || stat(path, &about) != 0 || !S_ISREG(about.st_mode))
		return (struct file_stamp){ 0 };
	return (struct file_stamp){ about.st_dev, about.st_ino, about.st_size, ns_of(about.st_mtim),
				    ns_of(about.st_ctim) };
}

void file_history_init(struct file_history *history, const char *path)
{
	history->seen = history->reported = stamp_of(path);
}

bool file_history_look(struct file_history *history, const char *path)
{
	const struct file_stamp now = stamp_of(path);
	bool is_steady = memcmp(&now, &history->seen, sizeof(now)) == 0;

	history->seen = now;
	if (!is_steady || memcmp(&now, &history->reported, sizeof(now)) == 0)
		return false;
	history->reported = now;
	return true;
}

static bool wait_for(sem_t *semaphore, uint32_t ms)
{
	const struct timespec until = deadline_after_ms(ms);

	return sem_clockwait(semaphore, CLOCK_MONOTONIC, &until) == 0;
}

static void look(struct file_watch *watch)
{
	uint32_t changed = 0;

	for (uint32_t i = 0; i < watch->count; i++)
		changed |= (uint32_t)file_history_look(&watch->histories[i], watch->paths[i]) << i;
	__atomic_fetch_or(&watch->changed, changed, __ATOMIC_RELAXED);
}

/* This leaves the histories alone, because two looks in quick succession do not show that a file is
 * steady.
 */
static void answer(struct file_watch *watch)
{
	const uint32_t asked_count = __atomic_load_n(&watch->asked_count, __ATOMIC_ACQUIRE);
	uint32_t unreported = 0;

	for (uint32_t i = 0; i < watch->count; i++) {
		const struct file_stamp now = stamp_of(watch->paths[i]);

		if (memcmp(&now, &watch->histories[i].reported, sizeof(now)) != 0)
			unreported |= 1u << i;
	}
	__atomic_store_n(&watch->unreported, unreported, __ATOMIC_RELAXED);
	__atomic_store_n(&watch->answered_count, asked_count, __ATOMIC_RELEASE);
	eventfd_write(watch->answer_fd, 1);
}

static void *run(void *context)
{
	struct file_watch *watch = context;

	pthread_setname_np(pthread_self(), "godwit-files");
	for (uint32_t i = 0; i < watch->count; i++)
		file_history_init(&watch->histories[i], watch->paths[i]);
	sem_post(&watch->has_begun);
	for (;;) {
		const struct timespec until = deadline_after_ms(FILE_WATCH_LOOK_MS);

		while (sem_clockwait(&watch->wake, CLOCK_MONOTONIC, &until) == 0) {
			if (__atomic_load_n(&watch->is_stopping, __ATOMIC_RELAXED))
				return NULL;
			answer(watch);
		}
		look(watch);
	}
}

static void free_watch(struct file_watch *watch)
{
	if (watch->answer_fd >= 0)
		close(watch->answer_fd);
	free(watch);
}

int file_watch_create(struct file_watch **result, const char *const *paths, uint32_t count)
{
	struct file_watch *watch = calloc(1, sizeof(*watch));
	int status = 0;

	assert(count <= FILE_WATCH_COUNT_MAX);
	if (!watch)
		return -ENOMEM;
	sem_init(&watch->has_begun, 0, 0);
	sem_init(&watch->wake, 0, 0);
	watch->count = count;
	for (uint32_t i = 0; i < count; i++) {
		snprintf(watch->paths[i], sizeof(watch->paths[i]), "%s", paths[i]);
		watch->has_thread |= paths[i][0] != '\0';
	}
	watch->answer_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (watch->answer_fd < 0)
		status = -errno;
	else if (watch->has_thread)
		status = thread_start(&watch->thread, run, watch);
	if (status != 0) {
		free_watch(watch);
		return status;
	}
	if (watch->has_thread)
		wait_for(&watch->has_begun, START_MS_MAX);
	*result = watch;
	return 0;
}

/* A thread that hangs keeps its memory, which it may still use. */
void file_watch_destroy(struct file_watch *watch)
{
	const struct timespec until = deadline_after_ms(STOP_MS_MAX);

	if (!watch)
		return;
	__atomic_store_n(&watch->is_stopping, true, __ATOMIC_RELAXED);
	sem_post(&watch->wake);
	if (watch->has_thread &&
	    pthread_clockjoin_np(watch->thread, NULL, CLOCK_MONOTONIC, &until) != 0)
		pthread_detach(watch->thread);
	else
		free_watch(watch);
}

uint32_t file_watch_take(struct file_watch *watch)
{
	return __atomic_exchange_n(&watch->changed, 0, __ATOMIC_RELAXED);
}

void file_watch_ask(struct file_watch *watch)
{
	if (!watch->has_thread)
		return;
	__atomic_fetch_add(&watch->asked_count, 1, __ATOMIC_RELEASE);
	sem_post(&watch->wake);
}

bool file_watch_has_answered(const struct file_watch *watch)
{
	return __atomic_load_n(&watch->answered_count, __ATOMIC_ACQUIRE) ==
	       __atomic_load_n(&watch->asked_count, __ATOMIC_RELAXED);
}

int file_watch_answer_fd(const struct file_watch *watch)
{
	return watch->answer_fd;
}

uint32_t file_watch_pending(const struct file_watch *watch)
{
	if (!file_watch_has_answered(watch))
		return UINT32_MAX;
	return __atomic_load_n(&watch->unreported, __ATOMIC_RELAXED) |
	       __atomic_load_n(&watch->changed, __ATOMIC_RELAXED);
}
