/* SPDX-License-Identifier: BSD-3-Clause */
/* What the owner of a partition answered to its last writes, kept by a backup for the clients that did not hear it. */
#ifndef DATAPLANE_REPLICATION_REPLICATION_ANSWER_LOG_H
#define DATAPLANE_REPLICATION_REPLICATION_ANSWER_LOG_H

#include <stdbool.h>
#include <stdint.h>

struct logged_answer {
	uint64_t tag;     /* names the write; 0 = none */
	uint64_t version; /* that the copy must have for the answer to be true */
	uint64_t told;    /* in the reply's version field: that version, or a CAS value */
	uint64_t number;
	uint64_t at_ms : 56; /* when it came */
	uint64_t status : 8;
};

/* A ring that is only written, and searched after a failover. An answer follows the records of its write, so the last records may lack theirs.
 *
 * Thread safety: the partition's worker alone.
 */
struct answer_log {
	struct logged_answer *answers;
	uint32_t mask;
	uint64_t count; /* ever */
	uint64_t
		since_ms; /* every later write is here, or in the replay window; 0 = nothing is known */
	uint64_t removals_since_ms; /* the same for DELETE and META, if that is later */
	bool has_open_write;        /* records have come since the last answer */
	bool has_open_removal;      /* which is usual: items expire */
};

/* 'answers' has 'count' places, a power of two, and outlives the log. */
void answer_log_init(struct answer_log *log, struct logged_answer *answers, uint32_t count);
/* The partition's items are gone, or come from elsewhere. */
void answer_log_clear(struct answer_log *log);

static inline void answer_log_add(struct answer_log *log, const struct logged_answer *answer)
{
	log->answers[log->count++ & log->mask] = *answer;
	__builtin_prefetch(&log->answers[(log->count + 2) & log->mask], 1);
	log->has_open_write = false;
	log->has_open_removal = false;
}

/* No answer is outstanding, and all will be seen from now on. */
void answer_log_confirm(struct answer_log *log, uint64_t now_ms);
/* Nothing more comes from this owner. The copy has all up to 'version'; the last record came at 'last_ms' or before. */
void answer_log_close(struct answer_log *log, uint64_t version, uint64_t last_ms);

/* NULL: it is not there. */
const struct logged_answer *answer_log_find(const struct answer_log *log, uint64_t tag);
/* For how many milliseconds back a write that is not found was not executed. */
uint64_t answer_log_reach_ms(const struct answer_log *log, bool is_removal, uint64_t now_ms);

#endif
