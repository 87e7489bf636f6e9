/* SPDX-License-Identifier: BSD-3-Clause */
/* Memory that the control thread borrows from the items while it needs more than node.memory_max reserves for it. */
#ifndef STORAGE_CONTROL_LOAN_H
#define STORAGE_CONTROL_LOAN_H

#include <stdbool.h>
#include <stdint.h>

struct item_memory;

/* In bytes; all zeros at first. Thread safety: the first two are naturally atomic. */
struct control_loan {
	uint64_t wanted;   /* by the control thread */
	uint64_t granted;  /* by the housekeeping thread, once the items have made room */
	uint64_t borrowed; /* the housekeeping thread's own */
};

/* For the housekeeping thread. A cache evicts for the loan. A store grants it only while three times as much stays free, so that no write
 * is refused for it. Returns whether the loan has changed.
 */
bool control_loan_settle(struct control_loan *loan, struct item_memory *memory, bool is_cache);

#endif
