/* SPDX-License-Identifier: BSD-3-Clause */
/* One thread for each file that is read. */
#include "controlplane/util/timed_read.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "controlplane/util/pipe_copy.h"
#include "controlplane/util/timed_job.h"

struct reading {
	struct timed_job job;
	struct reading *next; /* in 'ahead' */
	char *path;
	struct timespec until; /* of CLOCK_MONOTONIC */
	size_t size_max;
	ssize_t result;
	struct stat about;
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

static void free_reading(void *argument)
{
	struct reading *reading = argument;

	explicit_bzero(reading->bytes, reading->size_max + 1);
	free(reading->path);
	free(reading);
}

static void read_file(void *argument)
{
	struct reading *reading = argument;
	int fd = pipe_copy_take(reading->path);

	if (fd < 0)
		fd = open(reading->path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	reading->result = fd < 0 ? -errno : read_whole(reading, fd);
	if (fd >= 0)
		close(fd);
}

/* Returns NULL if there is no memory, or no thread. */
static struct reading *begin_reading(const char *path, size_t size_max, uint32_t ms_max)
{
	struct reading *reading = calloc(1, sizeof(*reading) + size_max + 1);

	if (!reading)
		return NULL;
	reading->path = strdup(path);
	reading->size_max = size_max;
	reading->until = deadline_after_ms(ms_max);
	if (reading->path)
		return timed_job_start(&reading->job, read_file, free_reading) ? reading : NULL;
	free_reading(reading);
	return NULL;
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
	ssize_t result = -ETIMEDOUT;

	if (!reading)
		return -ENOMEM;
	if (timed_job_wait(&reading->job, reading->until)) {
		result = reading->result;
		*about = reading->about;
	}
	if (result > 0)
		memcpy(bytes, reading->bytes, (size_t)result);
	if (result > 0 && S_ISFIFO(about->st_mode))
		pipe_copy_keep(path, bytes, (size_t)result);
	timed_job_release(&reading->job);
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
	for (struct reading *reading = ahead; reading; reading = reading->next) {
		if (!timed_job_wait(&reading->job, deadline_after_ms(0)) &&
		    deadline_ms_left(&reading->until) > 0)
			return false;
	}
	return true;
}

void timed_read_forget(void)
{
	while (ahead) {
		struct reading *reading = ahead;

		ahead = reading->next;
		timed_job_wait(&reading->job, reading->until);
		timed_job_release(&reading->job);
	}
}
