/* SPDX-License-Identifier: BSD-3-Clause */
/* The RCU readers of one node: a table of places, claimed without a lock. */
#include "storage/base/reader.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

struct reader_registry {
	struct reader readers[READER_COUNT_MAX];
};

int reader_registry_create(struct reader_registry **registry_out)
{
	*registry_out = calloc(1, sizeof(**registry_out));
	return *registry_out ? 0 : -ENOMEM;
}

void reader_registry_destroy(struct reader_registry *registry)
{
	if (!registry)
		return;
	for (uint32_t i = 0; i < READER_COUNT_MAX; i++)
		assert(!registry->readers[i].name);
	free(registry);
}

static struct reader *claim_place(struct reader_registry *registry, const char *name)
{
	for (uint32_t i = 0; i < READER_COUNT_MAX; i++) {
		const char *vacant = NULL;

		if (__atomic_compare_exchange_n(&registry->readers[i].name, &vacant, name, false,
						__ATOMIC_ACQUIRE, __ATOMIC_RELAXED))
			return &registry->readers[i];
	}
	return NULL;
}

struct reader *reader_register(struct reader_registry *registry, const char *name)
{
	struct reader *reader = claim_place(registry, name);

	if (reader)
		rcu_register_thread();
	return reader;
}

void reader_unregister(struct reader *reader)
{
	rcu_unregister_thread();
	__atomic_store_n(&reader->name, NULL, __ATOMIC_RELEASE);
}
