/* SPDX-License-Identifier: BSD-3-Clause */
/* Implements the ring of answers. It never claims to be complete for a time from which an answer
 * may be missing.
 *
 * Thread safety: only the worker runs this, on its own state.
 */
#include "dataplane/replication/replication_answer_log.h"

#include <assert.h>
#include <stddef.h>
#include <sys/param.h>

void answer_log_init(struct answer_log *log, struct logged_answer *answers, uint32_t count)
{
	assert(count > 0 && (count & (count - 1)) == 0);
	*log = (struct answer_log){ .answers = answers, .mask = count - 1 };
}

void answer_log_clear(struct answer_log *log)
{
	answer_log_init(log, log->answers, log->mask + 1);
}

static uint64_t count_kept(const struct answer_log *log)
{
	return log->count <= log->mask ? log->count : (uint64_t)log->mask + 1;
}

void answer_log_confirm(struct answer_log *log, uint64_t now_ms)
{
	log->open_write_ms = 0;
	log->open_removal_ms = 0;
	if (log->since_ms == 0)
		log->since_ms = now_ms;
}

void answer_log_close(struct answer_log *log, uint64_t version)
{
	for (uint64_t i = 0; i < count_kept(log); i++) {
		if (log->answers[i].version > version) /* its write found no memory */
			log->answers[i].tag = 0;
	}
	if (log->since_ms != 0)
		log->since_ms = MAX(log->since_ms, log->open_write_ms);
	log->removals_since_ms = MAX(log->removals_since_ms, log->open_removal_ms);
}

const struct logged_answer *answer_log_find(const struct answer_log *log, uint64_t tag)
{
	for (uint64_t i = 0; i < count_kept(log); i++) {
		if (log->answers[i].tag == tag)
			return &log->answers[i];
	}
	return NULL;
}

uint64_t answer_log_reach_ms(const struct answer_log *log, bool is_removal, uint64_t now_ms)
{
	uint64_t since_ms = log->since_ms;
	uint64_t oldest_ms =
		log->count > log->mask ? log->answers[log->count & log->mask].at_ms : 0;

	if (since_ms == 0)
		return 0;
	if (oldest_ms > since_ms)
		since_ms = oldest_ms;
	if (is_removal && log->removals_since_ms > since_ms)
		since_ms = log->removals_since_ms;
	return now_ms - since_ms;
}
