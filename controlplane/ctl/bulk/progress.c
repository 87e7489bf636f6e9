/* SPDX-License-Identifier: BSD-3-Clause */
/* One line on standard error, written over and over. */
#include "controlplane/ctl/bulk/progress.h"

#include <inttypes.h>
#include <pthread.h>
#include <sys/param.h>
#include <unistd.h>

#define INTERVAL_MS 200u
#define LOGGED_INTERVAL_MS 2000u
/* Showing reads the clock, so progress_add() does it only after so many items, or such a value. */
#define SHOWN_ITEMS 64u
#define SHOWN_VALUE_SIZE 1024u

void progress_init(struct progress *progress, const struct ctl *ctl, const char *verb,
		   bool prints_items)
{
	*progress = (struct progress){ .err = ctl->err,
				       .verb = verb,
				       .is_watched = isatty(fileno(ctl->err)) &&
						     (ctl->is_redirected || !prints_items) };
}

void progress_init_logged(struct progress *progress, const struct ctl *ctl, const char *verb,
			  uint64_t step_count)
{
	progress_init(progress, ctl, verb, false);
	progress->step_count = step_count;
	progress->is_logged = !progress->is_watched;
	if (progress->is_logged)
		progress->due_ms = command_steady_ms() + LOGGED_INTERVAL_MS;
}

void progress_clear(const struct progress *progress)
{
	if (progress->is_watched)
		fputs("\033[K", progress->err);
}

static void print_count(struct progress *progress)
{
	char share[32] = "";

	if (!(progress->is_watched || progress->is_logged) || progress->count == 0 ||
	    command_steady_ms() < progress->due_ms)
		return;
	if (progress->step_count > 0)
		snprintf(share, sizeof(share), ", %" PRIu64 " %%",
			 MIN(100 * progress->step / progress->step_count, 100));
	fprintf(progress->err, "%" PRIu64 " items %s%s%s", progress->count, progress->verb, share,
		progress->is_logged ? "\n" : "\033[K\r");
	progress->due_ms =
		command_steady_ms() + (progress->is_logged ? LOGGED_INTERVAL_MS : INTERVAL_MS);
}

void progress_show(struct progress *progress)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	struct progress *whole = progress->whole;

	if (!whole) {
		print_count(progress);
		return;
	}
	pthread_mutex_lock(&lock);
	whole->step = whole->count += progress->count - progress->passed;
	print_count(whole);
	pthread_mutex_unlock(&lock);
	progress->passed = progress->count;
}

void progress_add(struct progress *progress, uint64_t count, size_t value_size)
{
	progress->step = progress->count += count;
	if (progress->count % SHOWN_ITEMS == 1 || value_size > SHOWN_VALUE_SIZE)
		progress_show(progress);
}

void progress_end(const struct progress *progress, uint64_t failed)
{
	fprintf(progress->err, "%" PRIu64 " items %s", progress->count, progress->verb);
	if (failed > 0)
		fprintf(progress->err, ", %" PRIu64 " not", failed);
	fputs(progress->is_watched ? "\033[K\n" : "\n", progress->err);
}
