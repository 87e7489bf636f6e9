/* SPDX-License-Identifier: BSD-3-Clause */
/* Creates the pool of long buffers, and charges its growth to the node's memory. */
#include "dataplane/transport/transport_long_buffers.h"

#include <errno.h>
#include <stdio.h>

#include "dataplane/net/socket/port_buffers.h"
#include "dataplane/transport/transport_long_datagram.h"
#include "storage/memory/item_class.h"

/* The pool has this many long buffers for each core: one for each parked request, and the rest for
 * bursts, mailboxes, reassembly and replies that a front has not sent yet.
 */
#define BUFFERS_PER_CORE (PARKED_MAX + 1024u)
/* One in this many long buffers may be allocated even when memory is full, or the node could not
 * serve.
 */
#define NEEDED_SHARE 4u
/* Each core keeps this many freed buffers for reuse, because the CPU still has them in its cache.
 * The pool itself gives out the oldest.
 */
#define CACHE_SIZE 128u

int long_buffers_init(struct long_buffers *buffers, struct core_shared *shared, const char *name,
		      uint32_t core_count)
{
	char pool_name[RTE_MEMPOOL_NAMESIZE];

	*buffers = (struct long_buffers){ 0 };
	shared->long_pool = shared->pool;
	if (shared->port->mtu >= PORT_MTU_MAX)
		return 0;
	snprintf(pool_name, sizeof(pool_name), "%s_long", name);
	buffers->pool =
		port_buffers_create_lazy(pool_name, core_count * BUFFERS_PER_CORE, CACHE_SIZE,
					 sizeof(struct core_mail), LONG_DATAGRAM_ROOM);
	shared->long_pool = buffers->pool;
	return buffers->pool ? 0 : -ENOMEM;
}

void long_buffers_fini(struct long_buffers *buffers)
{
	rte_mempool_free(buffers->pool);
}

/* Returns how many bytes of item memory the buffers may still borrow. A tenth of the slabs is left
 * to the items, because a cache keeps some free, and would evict for each that it lends.
 */
static uint64_t unused_bytes(const struct item_memory *memory)
{
	const uint32_t free_count = item_memory_slabs_free(memory);
	const uint32_t kept_count = RTE_MIN(item_memory_slab_count(memory) / 10, free_count);

	return item_memory_spare_bytes(memory) +
	       (uint64_t)(free_count - kept_count) * ITEM_SLAB_SIZE;
}

void long_buffers_account(struct long_buffers *buffers, const struct core_shared *shared,
			  struct item_memory *memory)
{
	uint64_t made, covered = buffers->borrowed_bytes;

	if (!buffers->pool || item_memory_spare_bytes(memory) == SIZE_MAX)
		return;
	made = port_buffers_growth(buffers->pool).made_bytes;
	if (port_buffers_are_lazy(shared->port->kind))
		covered += port_buffers_growth(shared->pool).unmade_bytes;
	if (made > covered) {
		item_memory_borrow_anyway(memory, made - covered);
		buffers->borrowed_bytes += made - covered;
		covered = made;
	}
	port_buffers_limit(buffers->pool, covered + unused_bytes(memory),
			   buffers->pool->size / NEEDED_SHARE);
}
