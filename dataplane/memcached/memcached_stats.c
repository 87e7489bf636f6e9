/* SPDX-License-Identifier: BSD-3-Clause */
/* What "stats" answers: the names that memcached's tools read, and Godwit's own. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "dataplane/memcached/memcached_front.h"

struct page {
	uint8_t *at;
	uint8_t *end;
};

/* What does not fit is left out; there is room for all. */
__attribute__((format(printf, 3, 4))) static void say(struct page *page, const char *name,
						      const char *format, ...)
{
	char value[128];
	va_list arguments;
	int size;

	va_start(arguments, format);
	vsnprintf(value, sizeof(value), format, arguments);
	va_end(arguments);
	size = snprintf((char *)page->at, (size_t)(page->end - page->at), "STAT %s %s\r\n", name,
			value);
	if (size > 0 && size < page->end - page->at)
		page->at += size;
}

static void say_number(struct page *page, const char *name, uint64_t number)
{
	say(page, name, "%" PRIu64, number);
}

/* All workers of the node together. */
struct totals {
	struct memcached_counters counters;
	uint64_t items;
	uint64_t item_bytes;
	uint64_t expired;
	uint64_t evicted;
};

static void add_up(const struct memcached_node *node, struct totals *totals)
{
	memset(totals, 0, sizeof(*totals));
	for (uint32_t i = 0; i < node->front_count; i++)
		memcached_counters_sum(&totals->counters,
				       memcached_front_counters(node->fronts[i]));
	for (uint32_t i = 0; i < node->shared->worker_count; i++) {
		struct shard_stats shard;

		shard_stats(node->shared->cores[i]->shard, &shard);
		totals->items += shard.items;
		totals->item_bytes += shard.item_bytes;
		totals->expired += shard.expired;
		totals->evicted += shard.evicted;
	}
}

static void say_process(struct page *page, const struct memcached_node *node)
{
	struct timespec now;
	struct rusage usage;

	clock_gettime(CLOCK_REALTIME, &now);
	getrusage(RUSAGE_SELF, &usage);
	say_number(page, "pid", (uint64_t)getpid());
	say_number(page, "uptime",
		   (node->shared->cores[0]->now_ms - node->shared->started_ms) / 1000);
	say_number(page, "time", (uint64_t)now.tv_sec);
	say(page, "version", "%s", MEMCACHED_VERSION);
	say(page, "godwit_version", "%s", GODWIT_VERSION);
	say_number(page, "pointer_size", 8 * sizeof(void *));
	say(page, "rusage_user", "%ld.%06ld", usage.ru_utime.tv_sec, usage.ru_utime.tv_usec);
	say(page, "rusage_system", "%ld.%06ld", usage.ru_stime.tv_sec, usage.ru_stime.tv_usec);
	say_number(page, "max_connections", node->limits.connections_max);
	say_number(page, "curr_connections",
		   __atomic_load_n(&node->connection_count, __ATOMIC_RELAXED));
	say_number(page, "threads", node->front_count);
}

/* Names that tools look for, of things that this node does not have. */
static void say_zeros(struct page *page)
{
	static const char *const names[] = {
		"get_expired",
		"get_flushed",
		"conn_yields",
		"listen_disabled_num",
		"time_in_listen_disabled_us",
		"hash_power_level",
		"hash_bytes",
		"hash_is_expanding",
		"reserved_fds",
		"connection_structures",
		"slab_reassign_running",
		"slabs_moved",
		"lru_crawler_running",
		"lru_crawler_starts",
		"malloc_fails",
		"expired_unfetched",
		"evicted_unfetched",
		"evicted_active",
		"crawler_reclaimed",
	};

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		say_number(page, names[i], 0);
	say_number(page, "accepting_conns", 1);
}

static void say_general(struct page *page, const struct memcached_node *node)
{
	struct totals totals;

	add_up(node, &totals);
	say_process(page, node);
	for (uint32_t i = 0; i < MEMCACHED_COUNTER_COUNT; i++)
		say_number(page, memcached_counter_table.rows[i].name + strlen("memcached_"),
			   totals.counters.values[i]);
	say_number(page, "limit_maxbytes", node->memory_limit_bytes);
	say_number(page, "bytes", totals.item_bytes);
	say_number(page, "curr_items", totals.items);
	say_number(page, "total_items", totals.counters.values[MEMCACHED_COUNT_CMD_SET]);
	say_number(page, "evictions", totals.evicted);
	say_number(page, "reclaimed", totals.expired);
	say_zeros(page);
}

static void say_settings(struct page *page, const struct memcached_node *node)
{
	const char *has_users = __atomic_load_n(&node->users, __ATOMIC_RELAXED) ? "yes" : "no";

	say_number(page, "maxbytes", node->memory_limit_bytes);
	say_number(page, "maxconns", node->limits.connections_max);
	say_number(page, "num_threads", node->front_count);
	say_number(page, "idle_timeout", node->limits.idle_ms / 1000);
	say_number(page, "item_size_max",
		   node->shared->large_value_size_max > node->shared->value_size_max
			   ? node->shared->large_value_size_max
			   : node->shared->value_size_max);
	say(page, "cas_enabled", "yes");
	say(page, "flush_enabled", "yes");
	say(page, "dump_enabled", "no");
	say(page, "binding_protocol", "auto-negotiate");
	say(page, "auth_enabled_sasl", "%s", has_users);
	say(page, "auth_enabled_ascii", "%s", has_users);
}

/* All items are of one class here: enough for tools that add up classes. */
static void say_items(struct page *page, const struct memcached_node *node)
{
	struct totals totals;

	add_up(node, &totals);
	if (totals.items == 0)
		return;
	say_number(page, "items:1:number", totals.items);
	say_number(page, "items:1:age", 0);
	say_number(page, "items:1:mem_requested", totals.item_bytes);
	say_number(page, "items:1:evicted", totals.evicted);
	say_number(page, "items:1:evicted_time", 0);
	say_number(page, "items:1:outofmemory",
		   totals.counters.values[MEMCACHED_COUNT_STORE_NO_MEMORY]);
	say_number(page, "items:1:reclaimed", totals.expired);
}

static void say_slabs(struct page *page, const struct memcached_node *node)
{
	struct totals totals;

	add_up(node, &totals);
	if (totals.items > 0) {
		say_number(page, "1:chunk_size", totals.item_bytes / totals.items);
		say_number(page, "1:chunks_per_page", totals.items);
		say_number(page, "1:total_pages", 1);
		say_number(page, "1:total_chunks", totals.items);
		say_number(page, "1:used_chunks", totals.items);
		say_number(page, "1:free_chunks", 0);
		say_number(page, "1:free_chunks_end", 0);
	}
	say_number(page, "active_slabs", totals.items > 0);
	say_number(page, "total_malloced", totals.item_bytes);
}

static void say_sizes(struct page *page, const struct memcached_node *node)
{
	(void)node;
	say(page, "sizes_status", "disabled");
}

static void say_nothing(struct page *page, const struct memcached_node *node)
{
	(void)page;
	(void)node;
}

uint8_t *memcached_stats_write(const struct memcached_node *node, const char *argument, uint8_t *at)
{
	static const struct {
		const char *argument;
		void (*say)(struct page *page, const struct memcached_node *node);
	} pages[] = {
		{ "", say_general },          { "settings", say_settings },
		{ "items", say_items },       { "slabs", say_slabs },
		{ "sizes", say_sizes },       { "conns", say_nothing },
		{ "cachedump", say_nothing },
	};
	struct page page = { at, at + MEMCACHED_STATS_SIZE_MAX };
	size_t size = strcspn(argument, " ");

	if (strcmp(argument, "reset") == 0)
		return (uint8_t *)mempcpy(at, "RESET\r\n", 7);
	for (size_t i = 0; i < sizeof(pages) / sizeof(pages[0]); i++) {
		if (strlen(pages[i].argument) != size ||
		    memcmp(pages[i].argument, argument, size) != 0)
			continue;
		pages[i].say(&page, node);
		return (uint8_t *)mempcpy(page.at, "END\r\n", 5);
	}
	return (uint8_t *)mempcpy(at, "ERROR\r\n", 7);
}
