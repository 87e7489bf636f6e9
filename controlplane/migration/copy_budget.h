/* SPDX-License-Identifier: BSD-3-Clause */
/* How much CPU time a node spends on copying partitions, in and out together, while it serves requests. */
#ifndef CONTROLPLANE_MIGRATION_COPY_BUDGET_H
#define CONTROLPLANE_MIGRATION_COPY_BUDGET_H

#include <stdbool.h>
#include <stdint.h>

#include "controlplane/util/token_bucket.h"

/* What a node knows of its own threads; all numbers only grow. */
struct copy_load {
	uint64_t requests; /* of clients, executed or passed on to other nodes */
	uint64_t cpu_us;   /* used by the threads that copy */
};

/* There is a limit only if the operator has set one, and only while there are requests.
 *
 * Thread safety: none.
 */
struct copy_budget {
	uint32_t share_permille; /* of one CPU; 0 = no limit */
	struct token_bucket cpu_us;
	bool is_saving;           /* until the bucket is full */
	struct copy_load charged; /* up to the latest charge */
	uint64_t opened_ms;       /* when a batch could last be copied */
	uint64_t taken_ms;        /* when one was last taken */
	uint64_t asked_ms;        /* when a request was last known to have come */
	bool is_serving;
};

/* 'share_permille' is at most 1000. */
void copy_budget_init(struct copy_budget *budget, uint32_t share_permille, uint64_t now_ms);

/* Called now and then while nothing is copied: what the threads used is not charged. */
void copy_budget_rest(struct copy_budget *budget, const struct copy_load *load, uint64_t now_ms);

/* Charges what the threads have used since the last call; called while something is copied. */
void copy_budget_charge(struct copy_budget *budget, const struct copy_load *load, uint64_t now_ms);

/* Whether a batch may be copied now; for all that ask in the same millisecond. */
bool copy_budget_is_open(struct copy_budget *budget, uint64_t now_ms);

/* The same for a batch that is charged only later, as a mover's is. While the share is used up, only
 * the first one that asks in a millisecond may be copied.
 */
bool copy_budget_take_batch(struct copy_budget *budget, uint64_t now_ms);

/* Milliseconds until a batch may be copied again, if nothing else is charged; 0 = it may now. */
uint64_t copy_budget_closed_ms(const struct copy_budget *budget, uint64_t now_ms);

/* Whether there are requests that copying has to give way to. */
static inline bool copy_budget_is_serving(const struct copy_budget *budget)
{
	return budget->is_serving;
}

/* Whether the operator's limit applies now. */
static inline bool copy_budget_is_limited(const struct copy_budget *budget)
{
	return budget->is_serving && budget->share_permille != 0;
}

#endif
