/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps, at a backup, the owner's answers to its last writes. After a failover, a client that got
 * no reply learns the outcome from it.
 */
#ifndef DATAPLANE_REPLICATION_REPLICATION_ANSWER_LOG_H
#define DATAPLANE_REPLICATION_REPLICATION_ANSWER_LOG_H

#include <stdbool.h>
#include <stdint.h>

struct logged_answer {
	/* This hash of the request identifies the write. It is 0 in a discarded answer. */
	uint64_t tag;
	/* The logged answer is valid only if this node's copy has all writes up to this version. */
	uint64_t version;
	/* This is the version field of the client's reply: the item's version, or a CAS value. */
	uint64_t told;
	uint64_t number;
	/* The owner's answer arrived at this backup at this time. */
	uint64_t at_ms : 56;
	uint64_t status : 8;
};

/* This ring keeps the owner's latest answers to writes, and is searched only after a failover. An
 * answer arrives after its write, so the last writes may lack theirs. All its times are the
 * worker's 'steady_ms'.
 *
 * Thread safety: only the partition's worker uses it.
 */
struct answer_log {
	struct logged_answer *answers;
	uint32_t mask;
	/* So many answers were added, including overwritten ones. */
	uint64_t count;
	/* The answer to every write after this time was put into this log or the replay window.
	 * With 0, the log is not known to be complete for any time.
	 */
	uint64_t since_ms;
	/* Answers to DELETE and META from before this time may be missing from the log. */
	uint64_t removals_since_ms;
	/* A write or a removal has arrived at these times, and no answer since. 0 means none. The
	 * missing answer can only belong to a request that was sent before that time.
	 */
	uint64_t open_write_ms;
	uint64_t open_removal_ms;
};

/* Makes an empty log in the array 'answers', which must outlive it. 'count' is the array's length,
 * a power of two.
 */
void answer_log_init(struct answer_log *log, struct logged_answer *answers, uint32_t count);
/* Forgets all answers, when the partition's items are dropped or replaced. */
void answer_log_clear(struct answer_log *log);

static inline void answer_log_add(struct answer_log *log, const struct logged_answer *answer)
{
	log->answers[log->count++ & log->mask] = *answer;
	__builtin_prefetch(&log->answers[(log->count + 2) & log->mask], 1);
	log->open_write_ms = 0;
	log->open_removal_ms = 0;
}

/* Notes that no answer is outstanding, and that the log will get every later one. */
void answer_log_confirm(struct answer_log *log, uint64_t now_ms);
/* Notes that nothing more comes from this owner, and discards answers to writes after 'version',
 * which the copy lacks.
 */
void answer_log_close(struct answer_log *log, uint64_t version);

/* Returns the answer to the write 'tag', or NULL. */
const struct logged_answer *answer_log_find(const struct answer_log *log, uint64_t tag);
/* Returns for how many milliseconds back the log is complete. A younger write that is not found was
 * not executed.
 */
uint64_t answer_log_reach_ms(const struct answer_log *log, bool is_removal, uint64_t now_ms);

#endif
