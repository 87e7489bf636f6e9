/* SPDX-License-Identifier: BSD-3-Clause */
/* One line on standard error, written over and over. */
#include "controlplane/ctl/progress.h"

#include <inttypes.h>
#include <unistd.h>

#define INTERVAL_MS 200u

void progress_init(struct progress *progress, const struct ctl *ctl, const char *verb,
		   bool prints_items)
{
	*progress = (struct progress){ .err = ctl->err,
				       .verb = verb,
				       .is_watched = isatty(fileno(ctl->err)) &&
						     (ctl->is_redirected || !prints_items) };
}

void progress_show(struct progress *progress)
{
	if (!progress->is_watched || progress->count == 0 || command_steady_ms() < progress->due_ms)
		return;
	fprintf(progress->err, "%" PRIu64 " items %s\033[K\r", progress->count, progress->verb);
	progress->due_ms = command_steady_ms() + INTERVAL_MS;
}

void progress_end(const struct progress *progress, uint64_t failed)
{
	fprintf(progress->err, "%" PRIu64 " items %s", progress->count, progress->verb);
	if (failed > 0)
		fprintf(progress->err, ", %" PRIu64 " not", failed);
	fputs(progress->is_watched ? "\033[K\n" : "\n", progress->err);
}
