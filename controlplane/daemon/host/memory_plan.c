/* SPDX-License-Identifier: BSD-3-Clause */
/* Adds up the most that each part of a store takes. A cache measures its parts instead. */
#include "controlplane/daemon/host/memory_plan.h"

#include <inttypes.h>

#include "controlplane/daemon/host/dataplane_options.h"
#include "controlplane/migration/sync/sync_sizes.h"
#include "dataplane/dataplane_copies.h"
#include "dataplane/dataplane_front.h"
#include "dataplane/net/port.h"
#include "dataplane/session/session.h"
#include "storage/shard.h"

#define MIB ((uint64_t)1 << 20)

/* Code, the libraries' data, DPDK, stacks, the log, and the small pool of http_memory.h. */
#define PROGRAM_SIZE (16 * MIB)
/* The large pool of http_memory.h, and one value that is being copied. */
#define HTTP_VALUES 4u
#define SNAPSHOT_SIZE (4 * MIB)
/* The least for items, as storage.memory. */
#define ITEMS_SIZE_MIN (16 * MIB)
/* A cache's margin takes what its buffers gain before eviction has made room. It has a fixed part,
 * a share of the limit, and a part for each thread that serves.
 */
#define MARGIN_SIZE (8 * MIB)
#define MARGIN_SHARE 32u
#define MARGIN_THREAD_SIZE (4 * MIB)
/* The rest of a control group's limit is for what the kernel charges to it: sockets, page tables, cached files. */
#define GROUP_PERCENT 95u
/* The index of the smallest items, with a table that is being replaced, takes less than twice the memory of these items. */
#define INDEX_PER_ITEMS_MAX 2u
#define SMALL_RING_SIZE MIB
/* So many bytes of each connection's reserve may come out of the items' least share. */
#define CONNECTION_GROWTH 48u
/* A new node gets a partition for so much memory. */
#define PARTITION_SIZE (128 * MIB)
/* Any node can join a cluster with so many partitions. Only a founder's workers ask for more. */
#define PARTITIONS_FOR_ALL_MAX 1024u

static bool is_left_out(const struct options *options, const char *key)
{
	return !options_origin(options, key).source;
}

static uint64_t cluster_size(const struct options *options,
			     const struct dataplane_options *dataplane)
{
	uint64_t worker = dataplane_copies_bytes_max(port_mtu_max(&dataplane->port)) +
			  options->migration_ring;

	if (options->cluster_listen.port == 0)
		return 0;
	return sync_reserve_bytes(options->migration_jobs, options->node_memory_max) +
	       options->data_workers * worker;
}

static uint64_t memcached_size(const struct options *options,
			       const struct dataplane_options *dataplane)
{
	const struct front_limits limits = {
		.connections_max = options->tcp_connections,
		.output_size_max = (uint32_t)options->tcp_unread_size,
	};

	return options_listener_count(options)
		       ? dataplane_front_bytes_max(dataplane, &limits, options_serve_resp(options),
						   options_front_has_tls(options))
		       : 0;
}

static uint64_t reserve_for(const struct options *options, uint32_t partition_count)
{
	struct dataplane_options dataplane;
	uint64_t size = PROGRAM_SIZE;

	dataplane_options_make(&dataplane, options, &(struct eal_plan){ 0 });
	dataplane.partition_count = partition_count;
	size += dataplane_bytes_max(&dataplane) + memcached_size(options, &dataplane) +
		cluster_size(options, &dataplane);
	if (options_serve_http(options))
		size += HTTP_VALUES * options->storage_value_size_max + options->admin_extra_memory;
	if (options->storage_snapshot[0])
		size += SNAPSHOT_SIZE;
	return (size + MIB - 1) / MIB * MIB;
}

/* The first tables may take half of what items and index share. */
static uint64_t shared_size_min(const struct options *options)
{
	uint64_t tables = options->data_workers * shard_index_bytes_max(options->storage_capacity);
	bool is_set = options_origin(options, "storage.memory").source != NULL;

	return RTE_MAX(is_set ? options->storage_memory : ITEMS_SIZE_MIN, 2 * tables);
}

/* A number of partitions that the node has found must not keep it from starting. So those beyond
 * the usual ones get only the room that the limit has left. A partition needs its room only when
 * it has items here, and a small member holds few partitions.
 */
static uint64_t full_reserve(const struct options *options)
{
	const uint64_t all = reserve_for(options, options->storage_partitions);
	const uint64_t limit = options->node_memory_max;
	uint64_t room = (limit - RTE_MIN(limit, shared_size_min(options))) / MIB * MIB;

	if (options->partitions_origin == PARTITIONS_SET ||
	    options->partitions_origin == PARTITIONS_BY_WORKERS ||
	    options->storage_partitions > PARTITIONS_FOR_ALL_MAX)
		return all;
	room = RTE_MAX(room, reserve_for(options, OPTION_PARTITIONS_USUAL));
	return RTE_MIN(all, room);
}

/* Items cannot give reserved huge pages back, so a cache on those keeps the full reserve. */
static bool measures_buffers(const struct options *options)
{
	return options->storage_eviction == EVICTION_ON && !options->may_get_huge_pages &&
	       !memory_plan_needs_huge_pages(options);
}

/* A node whose buffers are small needs no more margin than a quarter of them. */
static uint64_t margin_of(const struct options *options)
{
	const uint64_t threads = options->data_workers + options_tcp_threads(options);
	const uint64_t margin = MARGIN_SIZE + options->node_memory_max / MARGIN_SHARE +
				threads * MARGIN_THREAD_SIZE;

	return RTE_MIN(margin, full_reserve(options) / 4) / MIB * MIB;
}

uint64_t memory_plan_reserve(const struct options *options)
{
	return measures_buffers(options) ? PROGRAM_SIZE + margin_of(options)
					 : full_reserve(options);
}

static uint64_t group_limit(const struct host *host)
{
	return host->memory_is_limited
		       ? RTE_MAX(host->memory_bytes / 100 * GROUP_PERCENT / MIB * MIB, MIB)
		       : 0;
}

struct memory_gauge_options memory_plan_gauge(const struct options *options,
					      const struct host *host)
{
	/* A group that is much larger than the node is there for other processes too. */
	const uint64_t group =
		options->node_memory_max > group_limit(host) / 2 ? group_limit(host) : 0;

	if (!options->node_memory_max || !measures_buffers(options))
		return (struct memory_gauge_options){ 0 };
	return (struct memory_gauge_options){ .limit_bytes = options->node_memory_max,
					      .margin_bytes = margin_of(options),
					      .group_bytes = group };
}

/* Returns the part of the limit that buffers must be able to get. A cache can delay connections,
 * but not the growth of its workers' pools. It needs room for half of their worst case, because
 * they serve different loads.
 */
static uint64_t buffers_size_min(const struct options *options)
{
	struct options unconnected = *options;

	if (!measures_buffers(options))
		return full_reserve(options);
	unconnected.tcp_connections = 0;
	return RTE_MAX(memory_plan_reserve(options), full_reserve(&unconnected) / 2);
}

/* Returns the least limit with which the node starts. It must not grow, or a node could not start after its upgrade. */
static uint64_t needed_size(const struct options *options)
{
	const uint64_t shared = shared_size_min(options);
	const uint64_t connections =
		options_listener_count(options) > 0 ? options->tcp_connections : 0;
	const uint64_t growth = RTE_ALIGN(connections * CONNECTION_GROWTH, MIB);

	return buffers_size_min(options) + shared - RTE_MIN(growth, shared / 2);
}

/* Some buffers grow with the limit. */
static uint64_t limit_min(const struct options *given)
{
	struct options options = *given;
	uint64_t needed = 0;

	do {
		options.node_memory_max = needed ? needed : MIB;
		needed = needed_size(&options);
	} while (needed > options.node_memory_max);
	return (options.node_memory_max + MIB - 1) / MIB * MIB;
}

/* The advice names only options that this node reserves memory for. */
static void refuse(const struct options *options, FILE *errors)
{
	uint64_t limit = limit_min(options), shared = shared_size_min(options);
	bool is_for_items = options_origin(options, "storage.memory").source &&
			    shared == options->storage_memory;
	char advice[160];

	snprintf(advice, sizeof(advice),
		 "lower %s%sdata.workers, storage.capacity or storage.value_size_max",
		 options_listener_count(options) > 0 ? "tcp.connections, " : "",
		 options->cluster_listen.port != 0 ? "migration.jobs, " : "");
	options_mistake(options, errors, "node.memory_max",
			"this node needs at least %" PRIu64 "M, of which %" PRIu64
			" MiB are for the program and its buffers: raise the limit, or %s",
			limit / MIB, (limit - shared) / MIB,
			is_for_items ? "lower storage.memory, or leave it out" : advice);
}

/* This counts each job as larger than it is. With the exact size, a full store could keep more jobs
 * or a larger ring after its upgrade, and then lack the room for its items.
 */
static bool reserves_too_much(const struct options *options)
{
	const uint32_t jobs = options->migration_jobs;
	const uint64_t job_size = (options->cluster_copies > 1 ? 36 : 28) * MIB;
	uint64_t reserve = memory_plan_reserve(options) +
			   RTE_MIN(jobs, SYNC_JOBS_USUAL) * job_size -
			   sync_reserve_bytes(jobs, options->node_memory_max) / MIB * MIB;

	return reserve > options->node_memory_max / 3 ||
	       reserve + shared_size_min(options) > options->node_memory_max;
}

/* One job feeds one worker. A node with migration.rate gets no more than the usual jobs, because
 * that option limits each job, and their sum must not grow.
 */
static void fit_jobs(struct options *options)
{
	if (is_left_out(options, "migration.jobs") && options->migration_rate == 0 &&
	    options->data_workers > SYNC_JOBS_USUAL)
		options->migration_jobs = RTE_MIN(options->data_workers, SYNC_JOBS_BY_WORKERS_MAX);
}

/* The defaults for moves suit a machine, and would leave a small container nothing for items. */
static void shrink_defaults(struct options *options)
{
	if (options->cluster_listen.port == 0 || measures_buffers(options))
		return;
	while (is_left_out(options, "migration.jobs") && options->migration_jobs > 1 &&
	       reserves_too_much(options))
		options->migration_jobs--;
	while (is_left_out(options, "migration.ring") &&
	       options->migration_ring > SMALL_RING_SIZE && reserves_too_much(options))
		options->migration_ring /= 2;
}

/* A store is left as it is: under a limit it could refuse items that it holds today. */
static void protect_cache(struct options *options, uint64_t limit)
{
	if (options->storage_eviction != EVICTION_ON)
		return;
	options->node_memory_max = limit;
	if (limit < buffers_size_min(options) +
			    RTE_MAX(options->storage_memory, shared_size_min(options)) ||
	    limit >= full_reserve(options) + (1 + INDEX_PER_ITEMS_MAX) * options->storage_memory)
		options->node_memory_max = 0;
}

bool memory_plan_needs_huge_pages(const struct options *options)
{
	return options->storage_huge_pages == OPTION_SWITCH_ON || options_has_card(options);
}

void memory_plan_choose_limit(struct options *options, const struct host *host)
{
	/* Huge pages do not count against a control group's limit of memory. */
	const uint64_t limit = memory_plan_needs_huge_pages(options) ? 0 : group_limit(host);

	fit_jobs(options);
	options->may_get_huge_pages =
		host->huge_pages_free > 0 && options->storage_huge_pages != OPTION_SWITCH_OFF;
	if (options->node_memory_max == OPTION_MEMORY_AUTO) {
		options->node_memory_max = limit;
		if (limit)
			shrink_defaults(options);
	} else if (limit && is_left_out(options, "node.memory_max") &&
		   !options->may_get_huge_pages) {
		protect_cache(options, limit);
	}
}

/* A machine with much memory is likely to get more workers later. Decision 0045 has the reasons. */
static void fit_partitions(struct options *options)
{
	const bool is_by_limit = options->node_memory_max &&
				 is_left_out(options, "storage.memory") &&
				 !is_left_out(options, "node.memory_max");
	const uint64_t size = is_by_limit ? options->node_memory_max : options->storage_memory;

	while (options->storage_partitions < PARTITIONS_FOR_ALL_MAX &&
	       2 * PARTITION_SIZE * options->storage_partitions <= size)
		options->storage_partitions *= 2;
	if (options->cluster_listen.port == 0)
		options->storage_partitions =
			RTE_MIN(options->storage_partitions, PARTITIONS_FOR_ALL_MAX);
}

uint32_t memory_plan_partitions(const struct options *options, const struct host *host)
{
	struct options planned = *options;

	memory_plan_choose_limit(&planned, host);
	if (planned.partitions_origin == PARTITIONS_BY_WORKERS)
		fit_partitions(&planned);
	return planned.storage_partitions;
}

static bool fits_limit(const struct options *options)
{
	return options->node_memory_max >= needed_size(options);
}

uint32_t memory_plan_apply(struct options *options, FILE *errors)
{
	uint64_t reserve;

	if (options->partitions_origin == PARTITIONS_BY_WORKERS)
		fit_partitions(options);
	if (options->node_memory_max == 0)
		return 0;
	while (options->partitions_origin == PARTITIONS_BY_WORKERS &&
	       options->storage_partitions > OPTION_PARTITIONS_USUAL && !fits_limit(options))
		options->storage_partitions /= 2;
	if (!fits_limit(options)) {
		refuse(options, errors);
		return 1;
	}
	reserve = memory_plan_reserve(options);
	if (is_left_out(options, "storage.memory") && !is_left_out(options, "node.memory_max"))
		options->storage_memory =
			RTE_MAX((options->node_memory_max - reserve) / MIB * MIB, ITEMS_SIZE_MIN);
	return 0;
}

/* Halves one of the options that the reserve grows with, and returns its key. It returns NULL if
 * 'number' is beyond the last of them.
 */
static const char *halve(struct options *options, uint32_t number)
{
	switch (number) {
	case 0:
		options->tcp_connections /= 2;
		return "tcp.connections";
	case 1:
		options->data_workers -= options->data_workers / 2;
		return "data.workers";
	case 2:
		options->tcp_threads = (options_tcp_threads(options) + 1) / 2;
		return "tcp.threads";
	case 3:
		options->storage_value_size_max /= 2;
		return "storage.value_size_max";
	case 4:
		options->migration_ring /= 2;
		return "migration.ring";
	case 5:
		options->admin_extra_memory /= 2;
		return "admin.extra_memory";
	default:
		return NULL;
	}
}

void memory_plan_advise(const struct options *options, char *text, size_t size)
{
	const uint64_t limit = options->node_memory_max;
	const uint64_t reserve = reserve_for(options, options->storage_partitions);
	const char *key, *best = NULL;
	struct options halved = *options;
	uint64_t least = reserve;

	text[0] = '\0';
	/* Items that have all of their storage.memory beside any index would gain nothing. */
	if (limit == 0 || measures_buffers(options) || reserve <= limit / 3 ||
	    limit >= reserve + (1 + INDEX_PER_ITEMS_MAX) * options->storage_memory)
		return;
	for (uint32_t i = 0; (key = halve(&halved, i)); i++, halved = *options) {
		const uint64_t smaller = reserve_for(&halved, options->storage_partitions);

		best = smaller < least ? key : best;
		least = RTE_MIN(least, smaller);
	}
	if (best)
		snprintf(text, size,
			 "this node reserves %" PRIu64 " of its %" PRIu64 " MiB for buffers, which "
			 "items cannot use: lower %s, where half of it frees %" PRIu64
			 " MiB, or give the node more memory",
			 reserve / MIB, limit / MIB, best, (reserve - least) / MIB);
}

void memory_plan_warn(const struct options *options, const struct log *log)
{
	const uint32_t sessions =
		options->data_sessions ? options->data_sessions : SESSION_COUNT_DEFAULT;
	struct dataplane_options dataplane;
	const uint64_t lacking =
		reserve_for(options, options->storage_partitions) - full_reserve(options);
	uint32_t writers;

	if (options->node_memory_max && lacking > 0 && !measures_buffers(options))
		log_warning(
			log, "memory",
			"this node may exceed node.memory_max if it holds most of the partitions: "
			"raise the limit",
			"partitions=%u lacking_mib=%" PRIu64, options->storage_partitions,
			lacking / MIB);
	if (options->partitions_origin == PARTITIONS_BY_WORKERS &&
	    options->storage_partitions < options->storage_partitions_min)
		log_warning(log, "memory",
			    "a cluster that this node creates gets fewer partitions than "
			    "storage.partitions_min: raise node.memory_max before its first start",
			    "partitions=%u", options->storage_partitions);
	dataplane_options_make(&dataplane, options, &(struct eal_plan){ 0 });
	writers = dataplane_writers_max(&dataplane);
	if (writers < sessions)
		log_warning(
			log, "sessions",
			"node.memory_max lets fewer sessions write at a time than data.sessions "
			"allows: raise node.memory_max, or lower data.sessions",
			"writers_per_worker=%u data.sessions=%u", writers, sessions);
}
