/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps the order of a batch's operations on one key. Operations that are in flight together may
 * pass each other, so a batch is sent in stages, and each stage waits for the one before it. A
 * stage repeats a key only for reads, or only for increments, whose order does not change the item.
 *
 * Only the thread that runs the batch uses its struct.
 */
#ifndef DATAPLANE_CLIENT_CLIENT_BATCH_ORDER_H
#define DATAPLANE_CLIENT_CLIENT_BATCH_ORDER_H

#include "dataplane/client/godwit.h"

struct client_batch_order {
	/* This hash table has the last use of each key, and is NULL without memory. */
	struct client_key_use *uses;
	size_t mask;
	/* The stages are numbered from 1. */
	uint32_t stage;
};

/* Prepares for a batch of 'count' operations. Without memory, each operation becomes a stage. */
void client_batch_order_init(struct client_batch_order *order, size_t count);
void client_batch_order_fini(struct client_batch_order *order);

/* Notes the batch's next operation. Returns true if it begins a new stage. */
bool client_batch_order_add(struct client_batch_order *order,
			    const struct godwit_operation *operation);

#endif
