/* SPDX-License-Identifier: BSD-3-Clause */
/* Makes a lazy pool, and compares its growth with that of the port's. */
#include "dataplane/core/long_buffers.h"

#include <errno.h>
#include <stdio.h>

#include "dataplane/core/long_datagram.h"
#include "dataplane/net/port_buffers.h"

/* Each parked request may be long. The others are in bursts, mailboxes and the joiner, or are replies that a front has not sent yet. */
#define BUFFERS_PER_CORE (PARKED_MAX + 1024u)
/* A core reuses the buffers that it freed last, which the CPU still has in its cache. The pool itself gives out the oldest. */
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

void long_buffers_account(struct long_buffers *buffers, const struct core_shared *shared,
			  struct item_memory *memory)
{
	uint64_t made, covered = buffers->borrowed_bytes;

	if (!buffers->pool)
		return;
	made = port_buffers_growth(buffers->pool).made_bytes;
	if (port_buffers_are_lazy(shared->port->kind))
		covered += port_buffers_growth(shared->pool).unmade_bytes;
	if (made <= covered)
		return;
	item_memory_borrow_anyway(memory, made - covered);
	buffers->borrowed_bytes += made - covered;
}
