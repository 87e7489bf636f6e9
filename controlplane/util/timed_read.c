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
#include "storage/thread_start.h"

struct reading {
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

static struct reading *create_reading(const char *path, size_t size_max, uint32_t ms_max)
{
	struct reading *reading = calloc(1, sizeof(*reading) + size_max + 1);

	if (!reading)
		return NULL;
	pthread_mutex_init(&reading->lock, NULL);
	reading->path = strdup(path);
	reading->size_max = size_max;
	reading->until = deadline_after_ms(ms_max);
	if (reading->path)
		return reading;
	free_reading(reading);
	return NULL;
}

/* Whether the thread has ended in time; else the reading is its own from here on. */
static bool wait_for(struct reading *reading, pthread_t thread)
{
	const struct timespec until = reading->until;
	bool has_ended;

	if (pthread_clockjoin_np(thread, NULL, CLOCK_MONOTONIC, &until) == 0)
		return true;
	pthread_detach(thread);
	pthread_mutex_lock(&reading->lock);
	has_ended = reading->has_ended;
	reading->is_left = !has_ended;
	pthread_mutex_unlock(&reading->lock);
	return has_ended;
}

ssize_t timed_read(const char *path, void *bytes, size_t size_max, uint32_t ms_max,
		   struct stat *about)
{
	struct reading *reading = create_reading(path, size_max, ms_max);
	pthread_t thread;
	ssize_t result;

	if (!reading)
		return -ENOMEM;
	result = thread_start(&thread, read_file, reading);
	if (result == 0) {
		if (!wait_for(reading, thread))
			return -ETIMEDOUT;
		result = reading->result;
		*about = reading->about;
		if (result > 0)
			memcpy(bytes, reading->bytes, (size_t)result);
		if (result > 0 && S_ISFIFO(about->st_mode))
			pipe_copy_keep(path, bytes, (size_t)result);
	}
	free_reading(reading);
	return result;
}
