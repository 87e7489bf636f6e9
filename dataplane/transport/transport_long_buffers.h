/* SPDX-License-Identifier: BSD-3-Clause */
/* The node's pool of buffers for long datagrams, and how it stays within the limit of memory. */
#ifndef DATAPLANE_TRANSPORT_TRANSPORT_LONG_BUFFERS_H
#define DATAPLANE_TRANSPORT_TRANSPORT_LONG_BUFFERS_H

#include "dataplane/core/core_state.h"
#include "storage/memory/item_memory.h"

/* A buffer is made when it is first needed. The node has reserved memory for all buffers of its
 * port, but a port of the kernel seldom makes them all. Long buffers take what it leaves, and
 * borrow the rest from the items for as long as those have room.
 *
 * Thread safety: any thread uses 'pool'. The rest is the housekeeping thread's while the node runs.
 */
struct long_buffers {
	/* This pool has the buffers for long datagrams. It is NULL if the port's are long enough.
	 */
	struct rte_mempool *pool;
	uint64_t borrowed_bytes;
};

/* Sets up shared->long_pool, for datagrams longer than a frame. shared->port must be set. Returns 0
 * or -ENOMEM.
 */
int long_buffers_init(struct long_buffers *buffers, struct core_shared *shared, const char *name,
		      uint32_t core_count);
/* Frees the pool, none of whose buffers may be in use. '*buffers' may be all zeros. */
void long_buffers_fini(struct long_buffers *buffers);

/* Charges newly allocated buffers to the items' memory, and limits how many more may be allocated.
 */
void long_buffers_account(struct long_buffers *buffers, const struct core_shared *shared,
			  struct item_memory *memory);

#endif
