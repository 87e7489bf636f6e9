/* SPDX-License-Identifier: BSD-3-Clause */
/* The log when its reader stands still, comes back, or is gone. */
#include "controlplane/util/log_writer.h"
#include "controlplane/util/log_limit.h"
#include "tests/unit/unit.h"

#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define MORE_THAN_FITS (LOG_WRITER_LINES + 1000u)

/* A log into a pipe of one page. Most tests write debug lines, which have no limit. */
struct fixture {
	struct world world;
	struct log log;
	struct log_writer *writer;
	int reader, fd;
};

static void fixture_init(struct fixture *f)
{
	int fds[2];

	CU_ASSERT_EQUAL_FATAL(pipe(fds), 0);
	fcntl(fds[1], F_SETPIPE_SZ, 4096);
	*f = (struct fixture){ .reader = fds[0], .fd = fds[1] };
	world_os_init(&f->world);
	f->log = (struct log){ NULL, LOG_LEVEL_DEBUG, &f->world };
	CU_ASSERT_EQUAL_FATAL(log_writer_create(&f->writer, &f->log, f->fd), 0);
}

static double now_s(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

/* Reads all that comes until the writer's end is closed; returns the text, which the caller frees. */
static char *read_all(struct fixture *f)
{
	size_t size = 0, room = 4u << 20;
	char *text = malloc(room);
	ssize_t got;

	while ((got = read(f->reader, text + size, room - size - 1)) > 0)
		size += (size_t)got;
	text[size] = '\0';
	return text;
}

static void *end_later(void *context)
{
	struct fixture *f = context;

	log_writer_destroy(f->writer, 10000);
	close(f->fd);
	return NULL;
}

static uint32_t lines_of(const char *text)
{
	uint32_t count = 0;

	for (; (text = strchr(text, '\n')) != NULL; text++)
		count++;
	return count;
}

static uint64_t lost_of(const struct log_writer *writer)
{
	uint64_t values[2];

	log_counters(writer, values);
	return values[0];
}

static void what_nobody_reads_is_lost_and_counted_and_told(void)
{
	struct fixture f;
	pthread_t thread;
	uint64_t lost;
	char expected[64], *text;
	double begin = now_s();

	fixture_init(&f);
	for (uint32_t i = 0; i < MORE_THAN_FITS; i++)
		log_debug(&f.log, "test", "line", "number=%u", i);
	CU_ASSERT(now_s() - begin < 5);
	lost = lost_of(f.writer);
	CU_ASSERT(lost > 0 && lost <= MORE_THAN_FITS - LOG_WRITER_LINES);
	pthread_create(&thread, NULL, end_later, &f);
	text = read_all(&f);
	pthread_join(thread, NULL);
	CU_ASSERT_EQUAL(lines_of(text), MORE_THAN_FITS - lost + 1);
	CU_ASSERT_PTR_NOT_NULL(strstr(text, " debug test: line number=0\n"));
	snprintf(expected, sizeof(expected), " lost_since_start=%u\n", (unsigned)lost);
	CU_ASSERT_STRING_EQUAL(text + strlen(text) - strlen(expected), expected);
	free(text);
	close(f.reader);
}

static void an_end_does_not_wait_for_the_reader(void)
{
	double begin = now_s();
	struct fixture f;

	fixture_init(&f);
	for (uint32_t i = 0; i < MORE_THAN_FITS; i++)
		log_debug(&f.log, "test", "line");
	log_writer_destroy(f.writer, 50);
	CU_ASSERT(now_s() - begin < 5);
	close(f.reader); /* lets the thread go on */
}

static void a_reader_that_is_gone_harms_nobody(void)
{
	struct fixture f;

	signal(SIGPIPE, SIG_IGN);
	fixture_init(&f);
	close(f.reader);
	for (uint32_t i = 0; i < 10; i++)
		log_debug(&f.log, "test", "line");
	for (uint32_t i = 0; i < 1000 && lost_of(f.writer) < 10; i++)
		usleep(10000);
	CU_ASSERT_EQUAL(lost_of(f.writer), 10);
	log_writer_destroy(f.writer, 10000);
	close(f.fd);
}

/* One that others have made non-blocking is waited for like any other. */
static void lines_come_whole_and_in_order(void)
{
	struct fixture f;
	pthread_t thread;
	char *text, *at;

	fixture_init(&f);
	fcntl(f.fd, F_SETFL, O_NONBLOCK);
	for (uint32_t i = 0; i < LOG_WRITER_LINES; i++)
		log_debug(&f.log, "test", "line", "number=%03u", i);
	pthread_create(&thread, NULL, end_later, &f);
	at = text = read_all(&f);
	pthread_join(thread, NULL);
	for (uint32_t i = 0; i < LOG_WRITER_LINES; i++) {
		char expected[32];

		snprintf(expected, sizeof(expected), "Z debug test: line number=%03u\n", i);
		at = strchr(at, 'Z');
		CU_ASSERT_PTR_NOT_NULL_FATAL(at);
		CU_ASSERT_EQUAL(strncmp(at, expected, strlen(expected)), 0);
		at += strlen(expected);
	}
	CU_ASSERT_STRING_EQUAL(at, "");
	free(text);
	close(f.reader);
}

static void repeated_lines_are_left_out_and_counted_and_told(void)
{
	struct fixture f;
	uint64_t values[2];
	char *text;

	fixture_init(&f);
	for (uint32_t i = 0; i < LOG_LIMIT_LINES + 1000; i++)
		log_info(&f.log, "test", "line", "partition=1 attempt=%u", i);
	log_counters(f.writer, values);
	CU_ASSERT(values[0] == 0 && values[1] == 1000);
	end_later(&f);
	text = read_all(&f);
	CU_ASSERT_EQUAL(lines_of(text), LOG_LIMIT_LINES + 1);
	CU_ASSERT_PTR_NOT_NULL(
		strstr(text, " were left out like=\"info test: line\" count=1000\n"));
	free(text);
	close(f.reader);
}

/* A file that is opened later must not become the standard output or error. */
static void closed_streams_are_not_given_to_files(void)
{
	pid_t pid = fork();
	int status;

	if (pid == 0) {
		struct fixture f;

		close(STDIN_FILENO);
		close(STDOUT_FILENO);
		close(STDERR_FILENO);
		f.world = (struct world){ 0 };
		world_os_init(&f.world);
		f.log = (struct log){ NULL, LOG_LEVEL_INFO, &f.world };
		if (log_writer_create(&f.writer, &f.log, STDERR_FILENO) != 0)
			_exit(1);
		_exit(open("/dev/null", O_RDONLY) > STDERR_FILENO ? 0 : 2);
	}
	waitpid(pid, &status, 0);
	CU_ASSERT(WIFEXITED(status) && WEXITSTATUS(status) == 0);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(what_nobody_reads_is_lost_and_counted_and_told),
		UNIT_TEST(an_end_does_not_wait_for_the_reader),
		UNIT_TEST(a_reader_that_is_gone_harms_nobody),
		UNIT_TEST(lines_come_whole_and_in_order),
		UNIT_TEST(repeated_lines_are_left_out_and_counted_and_told),
		UNIT_TEST(closed_streams_are_not_given_to_files),
		{ NULL, NULL },
	};

	return unit_run("log_writer", tests);
}
