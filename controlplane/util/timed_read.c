/* SPDX-License-Identifier: BSD-3-Clause */
/* One thread for each file that is read. */
#include "controlplane/util/timed_read.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "controlplane/util/deadline.h"
#include "controlplane/util/pipe_copy.h"
#include "storage/base/thread_start.h"

struct reading {
	struct reading *next; /* in 'ahead' */
	pthread_t thread;
	char *path;
	struct timespec until; /* of CLOCK_MONOTONIC */
	size_t size_max;
	ssize_t result;
	struct stat about;
	pthread_mutex_t lock;
	bool has_ended; /* under the lock, as what follows */
	bool is_left;   /* to its thread, which then frees it */
	uint8_t bytes[];
};

/* These are the readings that this thread has begun by timed_read_ahead(). */
static __thread struct reading *ahead;

/* One more byte than may be there shows that there is more. */
static ssize_t read_whole(struct reading *reading, int fd)
{
	size_t size = 0;

	if (fstat(fd, &reading->about) != 0)
		return -errno;
	while (size <= reading->size_max) {
		struct pollfd readable = { .fd = fd, .events = POLLIN };
		ssize_t got;

		if (poll(&readable, 1, deadline_ms_left(&reading->until)) == 0)
			return -ETIMEDOUT;
		got = read(fd, reading->bytes + size, reading->size_max + 1 - size);
		if (got == 0)
			return (ssize_t)size;
		if (got < 0 && errno != EAGAIN && errno != EINTR)
			return -errno;
		size += got > 0 ? (size_t)got : 0;
	}
	return -EFBIG;
}

static void free_reading(struct reading *reading)
{
	pthread_mutex_destroy(&reading->lock);
	explicit_bzero(reading->bytes, reading->size_max + 1);
	free(reading->path);
	free(reading);
}

static void *read_file(void *argument)
{
	struct reading *reading = argument;
	int fd = pipe_copy_take(reading->path);
	bool is_left;

	if (fd < 0)
		fd = open(reading->path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	reading->result = fd < 0 ? -errno : read_whole(reading, fd);
	if (fd >= 0)
		close(fd);
	pthread_mutex_lock(&reading->lock);
	reading->has_ended = true;
	is_left = reading->is_left;
	pthread_mutex_unlock(&reading->lock);
	if (is_left)
		free_reading(reading);
	return NULL;
}

/* Returns NULL if there is no memory, or no thread. */
static struct reading *begin_reading(const char *path, size_t size_max, uint32_t ms_max)
{
	struct reading *reading = calloc(1, sizeof(*reading) + size_max + 1);

	if (!reading)
		return NULL;
	pthread_mutex_init(&reading->lock, NULL);
	reading->path = strdup(path);
	reading->size_max = size_max;
	reading->until = deadline_after_ms(ms_max);
	if (reading->path && thread_start(&reading->thread, read_file, reading) == 0)
		return reading;
	free_reading(reading);
	return NULL;
}

/* Whether the thread has ended in time; else the reading is its own from here on. */
static bool wait_for(struct reading *reading)
{
	const struct timespec until = reading->until;
	bool has_ended;

	if (pthread_clockjoin_np(reading->thread, NULL, CLOCK_MONOTONIC, &until) == 0)
		return true;
	pthread_detach(reading->thread);
	pthread_mutex_lock(&reading->lock);
	has_ended = reading->has_ended;
	reading->is_left = !has_ended;
	pthread_mutex_unlock(&reading->lock);
	return has_ended;
}

static struct reading *take_ahead(const char *path, size_t size_max)
{
	for (struct reading **link = &ahead; *link; link = &(*link)->next) {
		struct reading *reading = *link;

		if (reading->size_max == size_max && strcmp(reading->path, path) == 0) {
			*link = reading->next;
			return reading;
		}
	}
	return NULL;
}

ssize_t timed_read(const char *path, void *bytes, size_t size_max, uint32_t ms_max,
		   struct stat *about)
{
	struct reading *reading =
		take_ahead(path, size_max) ?: begin_reading(path, size_max, ms_max);
	ssize_t result;

	if (!reading)
		return -ENOMEM;
	if (!wait_for(reading))
		return -ETIMEDOUT;
	result = reading->result;
	*about = reading->about;
	if (result > 0)
		memcpy(bytes, reading->bytes, (size_t)result);
	if (result > 0 && S_ISFIFO(about->st_mode))
		pipe_copy_keep(path, bytes, (size_t)result);
	free_reading(reading);
	return result;
}

void timed_read_ahead(const char *path, size_t size_max, uint32_t ms_max)
{
	struct reading *reading = begin_reading(path, size_max, ms_max);

	if (!reading)
		return;
	reading->next = ahead;
	ahead = reading;
}

bool timed_read_is_ready(void)
{
	bool is_ready = true;

	for (struct reading *reading = ahead; reading; reading = reading->next) {
		pthread_mutex_lock(&reading->lock);
		is_ready &= reading->has_ended || deadline_ms_left(&reading->until) == 0;
		pthread_mutex_unlock(&reading->lock);
	}
	return is_ready;
}

void timed_read_forget(void)
{
	while (ahead) {
		struct reading *reading = ahead;

		ahead = reading->next;
		if (wait_for(reading))
			free_reading(reading);
	}
}
