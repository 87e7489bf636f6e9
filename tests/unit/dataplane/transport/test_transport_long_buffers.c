/* SPDX-License-Identifier: BSD-3-Clause */
/* Long buffers count against the memory that the node's items share. */
#include "dataplane/transport/transport_long_buffers.h"

#include "dataplane/transport/transport_long_datagram.h"
#include "storage/memory/item_class.h"
#include "tests/unit/unit.h"

#define SHARED_BYTES ((size_t)64 << 20)

/* Returns how many buffers one core of a card gets while so many bytes are unused. */
static uint32_t count_buffers(size_t unused_bytes)
{
	const struct item_memory_options options = { .limit_bytes = SHARED_BYTES,
						     .shared_bytes = SHARED_BYTES };
	static struct port port = { .mtu = 1500, .kind = PORT_PCI };
	static struct core_shared shared = { .port = &port };
	struct long_buffers buffers;
	struct item_memory *memory;
	uint32_t count = 0;

	CU_ASSERT_EQUAL_FATAL(item_memory_create(&memory, &options), 0);
	CU_ASSERT_EQUAL_FATAL(long_buffers_init(&buffers, &shared, "unit", 1), 0);
	CU_ASSERT(item_memory_borrow(memory, SHARED_BYTES - unused_bytes));
	long_buffers_account(&buffers, &shared, memory);
	while (rte_pktmbuf_alloc(shared.long_pool))
		count++;
	long_buffers_account(&buffers, &shared, memory);
	CU_ASSERT((size_t)item_memory_slab_count(memory) * ITEM_SLAB_SIZE +
			  (size_t)count * LONG_DATAGRAM_ROOM <=
		  unused_bytes);
	long_buffers_fini(&buffers);
	item_memory_destroy(memory);
	return count;
}

static void they_take_only_memory_that_the_items_leave(void)
{
	CU_ASSERT_EQUAL(count_buffers(32 << 20), 2048);
	CU_ASSERT(count_buffers(10 << 20) > 900);
	CU_ASSERT_EQUAL(count_buffers(5 << 20), 512);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(they_take_only_memory_that_the_items_leave),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("transport_long_buffers", tests);
}
