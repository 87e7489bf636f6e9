/* SPDX-License-Identifier: BSD-3-Clause */
/* Adds up the most that each part of a node takes, and derives its reserve and its margin from that. */
#include "controlplane/daemon/host/memory_plan.h"

#include <inttypes.h>

#include "controlplane/daemon/host/dataplane_options.h"
#include "controlplane/daemon/host/page_plan.h"
#include "controlplane/migration/sync/sync_sizes.h"
#include "dataplane/dataplane_copies.h"
#include "dataplane/dataplane_front.h"
#include "dataplane/net/port.h"
#include "dataplane/session/session.h"
#include "storage/memory/item_memory.h"
#include "storage/shard.h"

#define MIB ((uint64_t)1 << 20)

/* Code, the libraries' data, DPDK, stacks, the log, and the small pool of http_memory.h. */
#define PROGRAM_SIZE (16 * MIB)
/* The large pool of http_memory.h, and one value that is being copied. */
#define HTTP_VALUES 4u
#define SNAPSHOT_SIZE (4 * MIB)
/* The least for items, as storage.memory. */
#define ITEMS_SIZE_MIN (16 * MIB)
/* The margin takes what the buffers gain before the node has reacted. It has a fixed part,
 * a share of the limit, and a part for each thread that serves.
 */
#define MARGIN_SIZE (8 * MIB)
#define MARGIN_SHARE 32u
#define MARGIN_THREAD_SIZE (4 * MIB)
/* A store reserves this share of the worst case of its buffers, because they serve different loads. */
#define STORE_RESERVE_SHARE 3u
/* Its connections can wait, so they raise that reserve only up to this share of the limit. */
#define CONNECTIONS_LIMIT_SHARE 8u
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

/* Returns the most that the program and its buffers can take. */
static uint64_t worst_case(const struct options *options)
{
	struct dataplane_options dataplane;
	uint64_t size = PROGRAM_SIZE;

	dataplane_options_make(&dataplane, options, &(struct eal_plan){ 0 });
	size += dataplane_bytes_max(&dataplane) + memcached_size(options, &dataplane) +
		cluster_size(options, &dataplane);
	if (options_serve_http(options))
		size += HTTP_VALUES * options->storage_value_size_max + options->admin_extra_memory;
	if (options->storage_snapshot[0])
		size += SNAPSHOT_SIZE;
	return (size + MIB - 1) / MIB * MIB;
}

static uint64_t unconnected_worst_case(const struct options *options)
{
	struct options unconnected = *options;

	unconnected.tcp_connections = 0;
	return worst_case(&unconnected);
}

/* A node whose buffers are small needs no more margin than a quarter of them. */
static uint64_t margin_of(const struct options *options, uint64_t limit)
{
	const uint64_t threads = options->data_workers + options_tcp_threads(options);
	const uint64_t margin = MARGIN_SIZE + limit / MARGIN_SHARE + threads * MARGIN_THREAD_SIZE;

	return RTE_MIN(margin, worst_case(options) / 4) / MIB * MIB;
}

/* The program itself is always there, so only the buffers count by their share. */
static uint64_t likely_part(uint64_t worst_size)
{
	return PROGRAM_SIZE + (worst_size - PROGRAM_SIZE) / STORE_RESERVE_SHARE;
}

/* Returns what items never get, even while the buffers are empty. A cache evicts when its buffers
 * grow. A store cannot, and neither does eviction give reserved huge pages back.
 */
static uint64_t reserve_of(const struct options *options, uint64_t limit)
{
	const uint64_t pools = likely_part(unconnected_worst_case(options));
	const uint64_t all =
		RTE_MIN(likely_part(worst_case(options)), limit / CONNECTIONS_LIMIT_SHARE);
	const uint64_t wanted = RTE_MAX(pools, all);
	const uint64_t size = RTE_MIN(wanted, limit / 2) / MIB * MIB;

	if (options_evict(options) && !options->may_get_huge_pages)
		return PROGRAM_SIZE;
	return RTE_MAX(size, PROGRAM_SIZE);
}

uint64_t memory_plan_reserve(const struct options *options)
{
	const uint64_t limit = options->node_memory_max;

	/* A node that requires huge pages cannot start without a page for each slab, so it asks for no more than it is sure to fill. */
	if (memory_plan_needs_huge_pages(options))
		return worst_case(options);
	return reserve_of(options, limit) + margin_of(options, limit);
}

/* ---- the least limit ---- */

/* The first tables may take half of what items and index share. */
static uint64_t shared_size_min(const struct options *options)
{
	uint64_t tables = options->data_workers * shard_index_bytes_max(options->storage_capacity);

	return RTE_MAX(ITEMS_SIZE_MIN, 2 * tables);
}

/* Returns the least limit with which the node starts. A node can delay connections, but not the
 * growth of its workers' pools, so it needs room for half of their worst case.
 *
 * A number of partitions that the node has found must not keep it from starting. A partition needs
 * its room only when it has items here, and a small member holds few partitions.
 *
 * Under a limit that the operator has not asked for, a node needs only its reserve and some items.
 */
static uint64_t needed_size(const struct options *given)
{
	struct options options = *given;

	if (options.partitions_origin != PARTITIONS_SET &&
	    options.partitions_origin != PARTITIONS_BY_WORKERS &&
	    options.storage_partitions <= PARTITIONS_FOR_ALL_MAX)
		options.storage_partitions =
			RTE_MIN(options.storage_partitions, OPTION_PARTITIONS_USUAL);
	if (is_left_out(&options, "node.memory_max"))
		return memory_plan_reserve(&options) + ITEMS_SIZE_MIN;
	return RTE_MAX(memory_plan_reserve(&options), unconnected_worst_case(&options) / 2) +
	       shared_size_min(&options);
}

static bool fits_limit(const struct options *options)
{
	return options->node_memory_max >= needed_size(options);
}

/* Some buffers grow with the limit. */
static uint64_t limit_min(const struct options *given)
{
	struct options options = *given;

	for (options.node_memory_max = MIB; !fits_limit(&options);)
		options.node_memory_max = RTE_ALIGN(needed_size(&options), MIB);
	return options.node_memory_max;
}

/* The advice names only options that this node reserves memory for. */
static void refuse(const struct options *options, FILE *errors)
{
	const uint64_t limit = limit_min(options);

	options_mistake(options, errors, "node.memory_max",
			"this node needs at least %" PRIu64 "M, of which %" PRIu64
			" MiB are for the program and its buffers, and may use %" PRIu64
			"M: raise %sthe limit of its container or control group, of which it "
			"uses 95 %%, or lower %s%sdata.workers, storage.capacity or "
			"storage.value_size_max",
			limit / MIB, (limit - RTE_MIN(limit, shared_size_min(options))) / MIB,
			options->node_memory_max / MIB,
			is_left_out(options, "node.memory_max") ? "" : "this option or ",
			options_listener_count(options) > 0 ? "tcp.connections, " : "",
			options->cluster_listen.port != 0 ? "migration.jobs, " : "");
}

/* ---- the limit ---- */

/* One job feeds one worker. A node with migration.rate gets no more than the usual jobs, because
 * that option limits each job, and their sum must not grow.
 */
static void fit_jobs(struct options *options)
{
	if (is_left_out(options, "migration.jobs") && options->migration_rate == 0 &&
	    options->data_workers > SYNC_JOBS_USUAL)
		options->migration_jobs = RTE_MIN(options->data_workers, SYNC_JOBS_BY_WORKERS_MAX);
}

bool memory_plan_needs_huge_pages(const struct options *options)
{
	return options->storage_huge_pages == OPTION_SWITCH_ON || options_has_card(options);
}

static uint64_t group_limit(const struct host *host)
{
	return host->memory_is_limited ? memory_gauge_share(host->memory_bytes) : 0;
}

/* Whether the items with the largest index, and all buffers, could reach that limit. */
static bool could_reach(const struct options *given, uint64_t limit)
{
	struct options options = *given;

	options.node_memory_max = limit;
	return limit <
	       worst_case(&options) + (1 + ITEM_MEMORY_INDEX_FACTOR_MAX) * options.storage_memory;
}

/* Returns the limit that the pools are sized for, or 0 if they keep their full sizes. */
static uint64_t limit_for_pools(const struct options *options, const struct host *host)
{
	const uint64_t asked = options->node_memory_max, group = group_limit(host);

	if (asked == OPTION_MEMORY_AUTO)
		return memory_plan_needs_huge_pages(options) ? 0 : group;
	if (options->may_get_huge_pages)
		return asked;
	if (asked != 0)
		return RTE_MIN(asked, host->memory_bytes ?: asked);
	return group && could_reach(options, group) ? group : 0;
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

/* Returns storage.memory. Slabs beyond what the limit leaves stay unused, except by the load of a
 * snapshot. So a size need not fit the limit, and only one that could never be filled is lowered.
 */
static uint64_t items_size(const struct options *options, const struct host *host)
{
	const bool is_set = !is_left_out(options, "storage.memory");
	uint64_t limit = host->memory_bytes, taken = PROGRAM_SIZE, most = options->storage_memory;

	if (options->node_memory_max && !is_left_out(options, "node.memory_max") && !is_set) {
		limit = most = options->node_memory_max;
		taken = memory_plan_reserve(options);
	} else if (options->may_get_huge_pages || limit == 0 ||
		   (is_set && !host->memory_is_limited)) {
		return most;
	}
	limit = (limit - RTE_MIN(taken, limit)) / MIB * MIB;
	most = RTE_MIN(most, limit);
	return RTE_MAX(most, ITEMS_SIZE_MIN);
}

/* Plans for the kind of pages that options->may_get_huge_pages names. */
static void divide_limit(struct options *options, const struct host *host)
{
	options->node_memory_max = limit_for_pools(options, host);
	if (options->partitions_origin == PARTITIONS_BY_WORKERS)
		fit_partitions(options);
	options->storage_memory = items_size(options, host);
}

void memory_plan_choose_limit(struct options *options, const struct host *host)
{
	struct options on_huge_pages;

	/* `none` is the default, and the rest of the plan treats it as left out. */
	if (options->node_memory_max == 0)
		options_set(options, "node.memory_max", "none", (struct option_origin){ 0 },
			    stderr);
	fit_jobs(options);
	on_huge_pages = *options;
	on_huge_pages.may_get_huge_pages = true;
	divide_limit(&on_huge_pages, host);
	options->may_get_huge_pages = memory_plan_needs_huge_pages(options) ||
				      page_plan_gets_huge_pages(&on_huge_pages, host);
	divide_limit(options, host);
}

struct memory_gauge_options memory_plan_gauge(const struct options *options,
					      const struct host *host)
{
	const uint64_t pools = options->node_memory_max;
	const uint64_t kernel = host->memory_is_limited
					? RTE_MIN(host->memory_bytes, host->machine_bytes)
					: host->machine_bytes;
	const uint64_t limit = RTE_MIN(pools ?: UINT64_MAX, memory_gauge_share(kernel ?: pools));
	/* The last huge page of the items counts whole, and so does that of DPDK. */
	const bool counts_huge_pages =
		options->may_get_huge_pages && (pools || host->groups_count_huge_pages);

	return (struct memory_gauge_options){
		/* The gauge follows a limit that came from the group by itself. */
		.process_bytes = pools == group_limit(host) ? 0 : pools,
		.machine_bytes = host->machine_bytes,
		.planned_bytes = limit,
		.margin_bytes = margin_of(options, limit),
		.reserve_bytes = reserve_of(options, limit) +
				 (counts_huge_pages ? 2 * host->huge_page_bytes : 0),
		.groups_count_huge_pages = host->groups_count_huge_pages,
	};
}

uint32_t memory_plan_partitions(const struct options *options, const struct host *host)
{
	struct options planned = *options;

	memory_plan_choose_limit(&planned, host);
	return planned.storage_partitions;
}

uint32_t memory_plan_apply(struct options *options, FILE *errors)
{
	if (options->node_memory_max == 0)
		return 0;
	while (options->partitions_origin == PARTITIONS_BY_WORKERS &&
	       options->storage_partitions > OPTION_PARTITIONS_USUAL && !fits_limit(options))
		options->storage_partitions /= 2;
	if (fits_limit(options))
		return 0;
	refuse(options, errors);
	return 1;
}

void memory_plan_warn(const struct options *options, const struct log *log)
{
	const uint32_t sessions =
		options->data_sessions ? options->data_sessions : SESSION_COUNT_DEFAULT;
	struct dataplane_options dataplane;
	uint32_t writers;

	if (options->partitions_origin == PARTITIONS_BY_WORKERS &&
	    options->storage_partitions < options->storage_partitions_min)
		log_warning(log, "memory",
			    "a cluster that this node creates gets fewer partitions than "
			    "storage.partitions_min: raise node.memory_max or the container's "
			    "limit before its first start",
			    "partitions=%u", options->storage_partitions);
	dataplane_options_make(&dataplane, options, &(struct eal_plan){ 0 });
	writers = dataplane_writers_max(&dataplane);
	if (writers < sessions)
		log_warning(
			log, "sessions",
			"node.memory_max or the container's limit lets fewer sessions write at a "
			"time than data.sessions allows: raise that limit, or lower data.sessions",
			"writers_per_worker=%u data.sessions=%u", writers, sessions);
}
