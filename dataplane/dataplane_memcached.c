/* SPDX-License-Identifier: BSD-3-Clause */
/* One front for each guest core, or else for each worker, and what they share. */
#include "dataplane/dataplane_memcached.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/dataplane_state.h"
#include "dataplane/memcached/memcached_entry.h"

/* Share of the memory for items that may wait for slow clients besides. */
#define HELD_SHARE 16u

/* A connection, and a parcel without its datagram. */
#define CONNECTION_BYTES 640u
#define PARCEL_BYTES 512u

static int make_fronts(struct memcached_node *node, const struct dataplane_options *options)
{
	uint32_t first = options->guest_core_count > 0 ? options->worker_count : 0;
	uint32_t end = options->worker_count + options->guest_core_count;
	struct core *const *cores = node->shared->cores;
	uint64_t held = node->memory_limit_bytes / HELD_SHARE;
	int status = 0;

	if (options->buffer_bytes_max)
		held = RTE_MIN(held, options->buffer_bytes_max);
	node->limits.spares_kernel = options->buffer_bytes_max != 0;
	node->limits.held_size_max = held / (end - first);
	for (uint32_t i = first; i < end && status == 0; i++)
		status = memcached_front_create(node, cores[i]);
	return status;
}

uint32_t dataplane_memcached_descriptors(uint32_t worker_count, uint32_t guest_core_count)
{
	if (guest_core_count == 0)
		return MEMCACHED_FRONT_DESCRIPTORS * worker_count;
	return (MEMCACHED_FRONT_DESCRIPTORS + 1) * guest_core_count; /* with their bells */
}

/* As much as waits for slow clients may be in large values, and one value more. */
uint64_t dataplane_memcached_bytes_max(const struct dataplane_options *options,
				       const struct memcached_limits *limits)
{
	uint64_t fronts =
		options->guest_core_count ? options->guest_core_count : options->worker_count;
	uint64_t front = MEMCACHED_ENTRIES_MAX * sizeof(struct memcached_entry) +
			 CORE_CLIENT_PARCELS_MAX * (PARCEL_BYTES + port_mtu_max(&options->port)) +
			 limits->output_size_max + MEMCACHED_SETTLED_SIZE + options->value_size_max;

	return fronts * front + 2 * options->buffer_bytes_max +
	       (uint64_t)limits->connections_max * CONNECTION_BYTES;
}

int dataplane_memcached_create(struct memcached_node **result, struct dataplane *dp,
			       const struct dataplane_memcached_options *options)
{
	struct memcached_node *node = aligned_alloc(64, (sizeof(*node) + 63) / 64 * 64);
	int status;

	if (!node)
		return -ENOMEM;
	memset(node, 0, sizeof(*node));
	node->shared = dp->shared;
	node->limits = options->limits;
	node->networks = options->networks;
	node->settings = options->settings;
	node->memory_limit_bytes = dp->options.memory_limit_bytes;
	status = make_fronts(node, &dp->options);
	if (status == 0)
		*result = node;
	else
		dataplane_memcached_destroy(node);
	return status;
}

void dataplane_memcached_destroy(struct memcached_node *node)
{
	if (!node)
		return;
	for (uint32_t i = 0; i < node->front_count; i++)
		memcached_front_destroy(node->fronts[i]);
	free(node);
}

int dataplane_memcached_listen(struct memcached_node *node, int fd)
{
	return memcached_front_listen(node->fronts[0], fd);
}

void dataplane_memcached_set_users(struct memcached_node *node, const struct memcached_users *users)
{
	__atomic_store_n(&node->users, users, __ATOMIC_RELEASE);
}

void dataplane_memcached_counters(const struct memcached_node *node,
				  struct memcached_counters *sums)
{
	memset(sums, 0, sizeof(*sums));
	for (uint32_t i = 0; i < node->front_count; i++)
		memcached_counters_sum(sums, memcached_front_counters(node->fronts[i]));
}

struct memcached_refusal dataplane_memcached_refusals(const struct memcached_node *node,
						      enum memcached_refusal_kind kind,
						      uint64_t seen[WORKER_COUNT_MAX])
{
	struct memcached_refusal news = { 0 };

	for (uint32_t i = 0; i < node->front_count; i++) {
		struct memcached_refusal own =
			memcached_refusal_read(&memcached_front_refusals(node->fronts[i])[kind]);

		if (own.count == seen[i])
			continue;
		news = (struct memcached_refusal){ news.count + own.count - seen[i], own.client,
						   own.answer };
		seen[i] = own.count;
	}
	return news;
}
