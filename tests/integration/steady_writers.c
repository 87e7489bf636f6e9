/* SPDX-License-Identifier: BSD-3-Clause */
/* steady_writers SERVER WRITERS SECONDS WRITES: opens WRITERS handles, and lets each increment its own key in turn, until SECONDS have
 * passed and each has written WRITES times. Exits with 1 at the first write that fails or is not executed exactly once.
 */
#include <godwit.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>

static void require_ok(enum godwit_status status, const char *what, size_t writer, int64_t round)
{
	if (status == GODWIT_OK)
		return;
	fprintf(stderr, "writer %zu cannot %s in round %" PRId64 ": %s\n", writer, what, round,
		godwit_status_text(status));
	exit(EXIT_FAILURE);
}

static void write_once(struct godwit *handle, size_t writer, int64_t round)
{
	struct godwit_result result;
	char key[32];
	size_t size = (size_t)snprintf(key, sizeof(key), "writer-%zu", writer);

	if (round == 0) {
		require_ok(godwit_set(handle, key, size, "0", 1, GODWIT_NO_TTL, NULL), "write",
			   writer, round);
		return;
	}
	require_ok(godwit_increment(handle, key, size, 1, &result), "write", writer, round);
	if (result.number == round)
		return;
	fprintf(stderr, "writer %zu has counted to %" PRId64 " in round %" PRId64 "\n", writer,
		result.number, round);
	exit(EXIT_FAILURE);
}

static struct godwit **open_handles(const char *server, size_t count)
{
	struct godwit **handles = calloc(count, sizeof(struct godwit *));
	struct godwit_options options = GODWIT_OPTIONS_INIT;
	struct rlimit files;

	if (!handles || getrlimit(RLIMIT_NOFILE, &files) != 0)
		abort();
	files.rlim_cur = files.rlim_max;
	if (files.rlim_max < count + 16 || setrlimit(RLIMIT_NOFILE, &files) != 0) {
		fprintf(stderr, "each writer needs a socket: raise ulimit -Hn\n");
		exit(2);
	}
	options.timeout_ms = 10000; /* the machine may be busy */
	for (size_t i = 0; i < count; i++)
		require_ok(godwit_open(&handles[i], server, &options), "connect", i, 0);
	return handles;
}

int main(int argc, char **argv)
{
	struct godwit **handles;
	int64_t round = 0;
	time_t began;
	size_t count;

	if (argc != 5) {
		fprintf(stderr, "usage: steady_writers SERVER WRITERS SECONDS WRITES\n");
		return 2;
	}
	count = strtoul(argv[2], NULL, 10);
	handles = open_handles(argv[1], count);
	began = time(NULL);
	for (; time(NULL) - began < strtol(argv[3], NULL, 10) || round < strtol(argv[4], NULL, 10);
	     round++) {
		for (size_t i = 0; i < count; i++)
			write_once(handles[i], i, round);
	}
	printf("%zu writers wrote %" PRId64 " times each in %ld s, and no write failed\n", count,
	       round, (long)(time(NULL) - began));
	for (size_t i = 0; i < count; i++)
		godwit_close(handles[i]);
	free(handles);
	return EXIT_SUCCESS;
}
