/* SPDX-License-Identifier: BSD-3-Clause */
/* A ring of lines between those who log and the one thread that writes. */
#include "controlplane/util/log_writer.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "controlplane/util/deadline.h"
#include "controlplane/util/log_limit.h"
#include "controlplane/util/standard_streams.h"
#include "storage/base/thread_start.h"

/* While lines are left out, the thread looks so often whether their report is due. */
#define OMISSION_LOOK_MS 1000u

struct line {
	size_t size;
	char text[LOG_LINE_SIZE + 1];
};

struct log_writer {
	struct world world;
	struct log log; /* for what the writer itself has to say */
	int fd;
	FILE *stream;
	pthread_t thread;
	pthread_mutex_t lock; /* of all that follows, but the text of lines[first] */
	pthread_cond_t changed;
	bool must_end, has_ended;
	bool is_left;          /* to its thread, which then frees it */
	uint32_t first, count; /* lines that wait */
	uint64_t lost, told;   /* lines; how many the last notice spoke of */
	uint64_t left_out;     /* lines that the limit has refused */
	struct log_limit limit;
	struct line lines[LOG_WRITER_LINES];
};

/* Called with the lock held; others may read the counter. */
static void count_lost(struct log_writer *writer)
{
	__atomic_store_n(&writer->lost, writer->lost + 1, __ATOMIC_RELAXED);
}

/* Called by the stream, which is unbuffered, with one whole line. */
static ssize_t take(void *cookie, const char *text, size_t size)
{
	struct log_writer *writer = cookie;
	struct line line = { .size = size < LOG_LINE_SIZE ? size : LOG_LINE_SIZE };

	memcpy(line.text, text, line.size);
	pthread_mutex_lock(&writer->lock);
	if (!log_limit_pass(&writer->limit, line.text, world_now_ms(&writer->world)))
		__atomic_store_n(&writer->left_out, writer->left_out + 1, __ATOMIC_RELAXED);
	else if (writer->count == LOG_WRITER_LINES)
		count_lost(writer);
	else
		writer->lines[(writer->first + writer->count++) % LOG_WRITER_LINES] = line;
	pthread_cond_signal(&writer->changed);
	pthread_mutex_unlock(&writer->lock);
	return (ssize_t)size;
}

/* False when it cannot be written, as on a full disk. */
static bool write_line(int fd, const struct line *line)
{
	size_t written = 0;

	while (written < line->size) {
		ssize_t size = write(fd, line->text + written, line->size - written);

		if (size > 0)
			written += (size_t)size;
		else if (size < 0 && errno == EAGAIN) /* another process made it so */
			poll(&(struct pollfd){ .fd = fd, .events = POLLOUT }, 1, -1);
		else if (size == 0 || errno != EINTR)
			return false;
	}
	return true;
}

/* Says how many lines are missing, behind all that came before; called with the lock held. */
static void tell_lost(struct log_writer *writer)
{
	uint64_t lost = writer->lost;

	if (writer->count > 0 || lost == writer->told)
		return;
	writer->told = lost;
	pthread_mutex_unlock(&writer->lock);
	log_warning(&writer->log, "log",
		    "log lines were lost: the program that reads stderr was too slow, or the disk "
		    "is full",
		    "lost_since_start=%" PRIu64, lost);
	pthread_mutex_lock(&writer->lock);
}

/* Reports one omission that is due, or any at the end. Returns false if there is none. The caller holds the lock. */
static bool tell_omission(struct log_writer *writer)
{
	uint64_t now_ms = writer->must_end ? UINT64_MAX : world_now_ms(&writer->world);
	struct log_omission omission;

	if (!log_limit_take_omission(&writer->limit, now_ms, &omission))
		return false;
	pthread_mutex_unlock(&writer->lock);
	log_warning(&writer->log, "log", "repeated lines were left out",
		    "like=\"%s\" count=%" PRIu64, omission.kind, omission.count);
	pthread_mutex_lock(&writer->lock);
	return true;
}

/* Waits until a line is in the ring. Returns false at the end. The caller holds the lock. */
static bool await_line(struct log_writer *writer)
{
	while (writer->count == 0) {
		const struct timespec until = deadline_after_ms(OMISSION_LOOK_MS);

		if (tell_omission(writer))
			continue;
		if (writer->must_end)
			return false;
		if (log_limit_has_omission(&writer->limit))
			pthread_cond_clockwait(&writer->changed, &writer->lock, CLOCK_MONOTONIC,
					       &until);
		else
			pthread_cond_wait(&writer->changed, &writer->lock);
	}
	return true;
}

static void free_writer(struct log_writer *writer)
{
	if (writer->stream)
		fclose(writer->stream);
	pthread_cond_destroy(&writer->changed);
	pthread_mutex_destroy(&writer->lock);
	free(writer);
}

static void *write_lines(void *argument)
{
	struct log_writer *writer = argument;
	bool is_left;

	pthread_mutex_lock(&writer->lock);
	while (await_line(writer)) {
		const struct line *line = &writer->lines[writer->first];
		bool is_written;

		pthread_mutex_unlock(&writer->lock);
		is_written = write_line(writer->fd, line);
		pthread_mutex_lock(&writer->lock);
		writer->first = (writer->first + 1) % LOG_WRITER_LINES;
		writer->count--;
		if (is_written)
			tell_lost(writer);
		else
			count_lost(writer);
	}
	writer->has_ended = true;
	is_left = writer->is_left;
	pthread_mutex_unlock(&writer->lock);
	if (is_left)
		free_writer(writer);
	return NULL;
}

static int start_thread(struct log_writer *writer)
{
	int error = thread_start(&writer->thread, write_lines, writer);

	if (error == 0)
		pthread_setname_np(writer->thread, "log");
	return error;
}

int log_writer_create(struct log_writer **writer, struct log *log, int fd)
{
	const cookie_io_functions_t functions = { .write = take };
	struct log_writer *new = calloc(1, sizeof(*new));
	int result = -ENOMEM;

	if (!new)
		return -ENOMEM;
	standard_streams_fill();
	new->world = *log->world;
	new->fd = fd;
	pthread_mutex_init(&new->lock, NULL);
	pthread_cond_init(&new->changed, NULL);
	new->stream = fopencookie(new, "w", functions);
	if (new->stream) {
		setvbuf(new->stream, NULL, _IONBF, 0);
		new->log = (struct log){ new->stream, log->level, &new->world };
		result = start_thread(new);
	}
	if (result != 0) {
		free_writer(new);
		return result;
	}
	log->stream = new->stream;
	*writer = new;
	return 0;
}

void log_writer_destroy(struct log_writer *writer, uint32_t ms_max)
{
	const struct timespec until = deadline_after_ms(ms_max);
	bool has_ended;

	if (!writer)
		return;
	pthread_mutex_lock(&writer->lock);
	writer->must_end = true;
	pthread_cond_signal(&writer->changed);
	pthread_mutex_unlock(&writer->lock);
	if (pthread_clockjoin_np(writer->thread, NULL, CLOCK_MONOTONIC, &until) == 0) {
		free_writer(writer);
		return;
	}
	pthread_detach(writer->thread);
	pthread_mutex_lock(&writer->lock);
	has_ended = writer->has_ended;
	writer->is_left = !has_ended;
	pthread_mutex_unlock(&writer->lock); /* a thread that is left may free it from here on */
	if (has_ended)
		free_writer(writer);
}

void log_writer_follow(struct log_writer *writer)
{
	cpu_set_t cpus;

	if (pthread_getaffinity_np(pthread_self(), sizeof(cpus), &cpus) == 0)
		pthread_setaffinity_np(writer->thread, sizeof(cpus), &cpus);
}

static const struct counter_row rows[] = {
	{ "log_lines_lost", 0,
	  "log lines lost because stderr was read too slowly or the disk was full" },
	{ "log_lines_left_out", 0, "repeated log lines that were not written" },
};

const struct counter_table log_counter_table = { rows, sizeof(rows) / sizeof(rows[0]) };

void log_counters(const void *writer, uint64_t *values)
{
	const struct log_writer *log_writer = writer;

	values[0] = __atomic_load_n(&log_writer->lost, __ATOMIC_RELAXED);
	values[1] = __atomic_load_n(&log_writer->left_out, __ATOMIC_RELAXED);
}
