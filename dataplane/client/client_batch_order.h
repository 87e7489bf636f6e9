/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps the order of a batch's operations on one key. Operations that are in flight together may
 * pass each other, so a batch is sent in stages, and each stage waits for the one before it. An
 * operation takes the earliest stage that its key allows.
 *
 * A stage repeats a key only where the order cannot change the item: for reads, for increments
 * without an initial value, and for equal increments.
 *
 * Once an operation has timed out, the later ones on its key are not sent. Otherwise each would wait
 * for a timeout of its own, and a write with an unknown outcome could still pass them.
 *
 * Only the thread that runs the batch uses its struct.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_BATCH_ORDER_H
#define DATAPLANE_CLIENT_CLIENT_BATCH_ORDER_H

#include "dataplane/client/godwit.h"

/* Writes the operation number 'i' of 'source', a batch of the caller's making. */
typedef void describe_operation(const void *source, size_t i, struct godwit_operation *operation);

struct client_batch_step {
	size_t index;
	size_t stage;
	struct client_key_use *key;
};

struct client_batch_order {
	/* These are the operations, in the order in which they are sent. */
	struct client_batch_step *steps;
	/* This hash table has the last use of each key. */
	struct client_key_use *uses;
	/* So many steps belong to finished stages. */
	size_t finished;
};

/* Returns false if there is no memory. Call client_batch_order_fini() in either case. */
[[nodiscard]] bool client_batch_order_init(struct client_batch_order *order,
					   describe_operation *describe, const void *source,
					   size_t count);
void client_batch_order_fini(struct client_batch_order *order);

/* Whether the step has to wait until all steps before it have their results. */
static inline bool client_batch_order_begins_stage(const struct client_batch_order *order,
						   size_t step)
{
	return order->steps[step].stage != order->steps[order->finished].stage;
}

/* Notes the results of the stage that ends before 'step'. */
void client_batch_order_end_stage(struct client_batch_order *order, size_t step,
				  const struct godwit_result *results);

/* Whether an operation on the step's key has timed out in an earlier stage. */
bool client_batch_order_is_too_late(const struct client_batch_order *order, size_t step);

#endif
