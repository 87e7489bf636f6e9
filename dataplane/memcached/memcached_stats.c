/* SPDX-License-Identifier: BSD-3-Clause */
/* Answers "stats" and "config get cluster". It gives the names that memcached's tools read, and
 * Godwit's own.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/memcached/memcached_stats.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "dataplane/memcached/memcached_command.h"
#include "dataplane/memcached/memcached_counters.h"
#include "dataplane/memcached/memcached_number.h"

static const struct counter_row rows[MEMCACHED_COUNTER_COUNT] = {
#define COUNTER_ROW(constant, name, help)                                                          \
	{ "memcached_" #name, MEMCACHED_COUNT_##constant * sizeof(uint64_t), help },
	MEMCACHED_COUNTERS(COUNTER_ROW)
#undef COUNTER_ROW
};

const struct counter_table memcached_counter_table = { rows, MEMCACHED_COUNTER_COUNT };

struct page {
	uint8_t *at;
	uint8_t *end;
};

/* Adds one STAT line, unless the page is full. */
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

/* Fills 'totals' with the node's counters since "stats reset". Another thread may reset them
 * meanwhile, so they are clamped at 0.
 */
static void add_up(const struct front_node *node, struct front_totals *totals)
{
	front_node_add_up(node, DIALECT_MEMCACHED, totals);
	for (uint32_t i = 0; i < FRONT_SUM_COUNT; i++) {
		uint64_t before = __atomic_load_n(&node->sums_at_reset[i], __ATOMIC_RELAXED);

		totals->sums[i] -= before < totals->sums[i] ? before : totals->sums[i];
	}
}

static void say_process(struct page *page, const struct front_node *node)
{
	struct rusage usage;

	getrusage(RUSAGE_SELF, &usage);
	say_number(page, "pid", (uint64_t)getpid());
	say_number(page, "uptime", (front_node_now_ms(node) - front_node_started_ms(node)) / 1000);
	say_number(page, "time", front_node_unix_ms(node) / 1000);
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

/* Adds constant statistics that memcached's tools expect, for features that Godwit lacks. */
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

static void say_general(struct page *page, const struct front_node *node)
{
	struct front_totals totals;

	add_up(node, &totals);
	say_process(page, node);
	for (uint32_t i = 0; i < MEMCACHED_COUNTER_COUNT; i++)
		say_number(page, memcached_counter_table.rows[i].name + strlen("memcached_"),
			   totals.sums[i]);
	say_number(page, "limit_maxbytes", node->memory_limit_bytes);
	say_number(page, "bytes", totals.item_bytes);
	say_number(page, "curr_items", totals.items);
	say_number(page, "total_items", totals.sums[MEMCACHED_COUNT_CMD_SET]);
	say_number(page, "evictions", totals.sums[FRONT_SUM_EVICTED]);
	say_number(page, "reclaimed", totals.sums[FRONT_SUM_EXPIRED]);
	say_zeros(page);
}

static void say_settings(struct page *page, const struct front_node *node)
{
	const struct front_settings *settings = &node->settings;
	const char *has_users = __atomic_load_n(&node->users, __ATOMIC_RELAXED) ? "yes" : "no";

	say_number(page, "maxbytes", node->memory_limit_bytes);
	say_number(page, "maxconns", node->limits.connections_max);
	say_number(page, "tcpport", settings->port);
	say_number(page, "udpport", 0);
	say(page, "inter", "%s", settings->port ? settings->address : "NULL");
	say_number(page, "verbosity", 0);
	say(page, "evictions", "%s", settings->evicts ? "on" : "off");
	say(page, "domain_socket", "%s", settings->path[0] ? settings->path : "NULL");
	say(page, "umask", "%o", settings->socket_mode);
	say_number(page, "tcp_backlog", settings->backlog);
	say_number(page, "num_threads", node->front_count);
	say_number(page, "idle_timeout", node->limits.idle_ms / 1000);
	say_number(page, "item_size_max", front_node_value_size_max(node));
	say(page, "cas_enabled", "yes");
	say(page, "flush_enabled", "%s", settings->forbids_flush ? "no" : "yes");
	say(page, "dump_enabled", "%s", settings->forbids_listing ? "no" : "yes");
	say(page, "maxconns_fast", "yes");
	say(page, "shutdown_command", "no");
	say(page, "detail_enabled", "no");
	say(page, "ssl_enabled", "%s", node->handshakes ? "yes" : "no");
	say(page, "binding_protocol", "auto-negotiate");
	say(page, "auth_enabled_sasl", "%s", has_users);
	say(page, "auth_enabled_ascii", "%s", has_users);
}

/* Answers "stats items". All items are reported in one slab class, which is enough for tools that
 * add classes up.
 */
static void say_items(struct page *page, const struct front_node *node)
{
	struct front_totals totals;

	add_up(node, &totals);
	if (totals.items == 0)
		return;
	say_number(page, "items:1:number", totals.items);
	say_number(page, "items:1:age", 0);
	say_number(page, "items:1:mem_requested", totals.item_bytes);
	say_number(page, "items:1:evicted", totals.sums[FRONT_SUM_EVICTED]);
	say_number(page, "items:1:evicted_time", 0);
	say_number(page, "items:1:outofmemory", totals.sums[MEMCACHED_COUNT_STORE_NO_MEMORY]);
	say_number(page, "items:1:reclaimed", totals.sums[FRONT_SUM_EXPIRED]);
}

static void say_slabs(struct page *page, const struct front_node *node)
{
	struct front_totals totals;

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

static void say_address(struct page *page, const struct front_node *node, const char *name,
			struct node_address address)
{
	char text[FRONT_CLIENT_TEXT_SIZE];

	if (front_client_is_unix(address))
		say(page, name, "unix:%s", node->settings.path);
	else
		say(page, name, "%s:%s", node_address_is_ipv4(&address) ? "tcp" : "tcp6",
		    front_client_text(address, text));
}

/* Lists as many listeners and connections as fit the page. */
static void say_connections(struct page *page, const struct front_node *node)
{
	uint64_t now_ms = front_node_now_ms(node);
	char name[48];

	for (uint32_t fd = 0; fd < FRONT_PEERS_MAX && page->end - page->at > 384; fd++) {
		const struct node_address client = address_cell_read(&node->peers[fd].client);
		const struct node_address server = address_cell_read(&node->peers[fd].server);
		const bool is_listener = node_address_is_none(&client);
		uint64_t active_ms = __atomic_load_n(&node->peers[fd].active_ms, __ATOMIC_RELAXED);

		if (node_address_is_none(&server))
			continue;
		snprintf(name, sizeof(name), "%u:addr", fd);
		say_address(page, node, name, is_listener ? server : client);
		snprintf(name, sizeof(name), "%u:state", fd);
		say(page, name, "%s", is_listener ? "conn_listening" : "conn_waiting");
		if (is_listener)
			continue;
		snprintf(name, sizeof(name), "%u:listen_addr", fd);
		say_address(page, node, name, server);
		snprintf(name, sizeof(name), "%u:secs_since_last_cmd", fd);
		say_number(page, name, now_ms > active_ms ? now_ms / 1000 - active_ms / 1000 : 0);
	}
}

/* Whether the argument begins with these words. */
static bool begins(const char *argument, const char *words)
{
	size_t size = strlen(words);

	return strncmp(argument, words, size) == 0 && (!argument[size] || argument[size] == ' ');
}

uint8_t *memcached_stats_write(struct front_node *node, const char *argument, uint8_t *at)
{
	static const struct {
		const char *argument;
		void (*say)(struct page *page, const struct front_node *node);
		const char *end;
	} pages[] = {
		{ "", say_general, "END\r\n" },
		{ "settings", say_settings, "END\r\n" },
		{ "items", say_items, "END\r\n" },
		{ "slabs", say_slabs, "END\r\n" },
		{ "conns", say_connections, "END\r\n" },
		{ "reset", NULL, "RESET\r\n" },
		{ "extstore", NULL, "END\r\n" },
		{ "sizes", NULL, "STAT sizes_status disabled\r\nEND\r\n" },
		{ "sizes_disable", NULL, "STAT sizes_status disabled\r\n" },
		{ "sizes_enable", NULL,
		  "STAT sizes_status error\r\nSTAT sizes_error use godwitctl largest\r\n" },
		{ "detail on", NULL, "ERROR no statistics by prefix: use godwitctl hot\r\n" },
		{ "detail off", NULL, "OK\r\n" },
		{ "detail dump", NULL, "END\r\n" },
		{ "detail", NULL, "CLIENT_ERROR usage: stats detail on|off|dump\r\n" },
	};
	struct page page = { at, at + FRONT_PAGE_SIZE_MAX };

	if (begins(argument, "reset"))
		front_node_reset_sums(node, DIALECT_MEMCACHED);
	for (size_t i = 0; i < sizeof(pages) / sizeof(pages[0]); i++) {
		if (!begins(argument, pages[i].argument))
			continue;
		if (pages[i].say)
			pages[i].say(&page, node);
		return memcached_write_text(page.at, pages[i].end);
	}
	return memcached_write_text(at, "ERROR\r\n");
}

/* Writes the list of servers in the format of ElastiCache's auto discovery. Its version is the
 * node's start time, because the list changes only at a start.
 */
uint8_t *memcached_servers_write(const struct front_node *node, struct node_address asked,
				 uint8_t *at)
{
	char body[FRONT_SERVERS_SIZE + 32], address[FRONT_CLIENT_TEXT_SIZE];
	uint64_t version = front_node_started_ms(node) / 1000;
	int size;

	node_address_format_host(&asked, address);
	if (node->settings.servers[0])
		size = snprintf(body, sizeof(body), "%" PRIu64 "\n%s\n", version,
				node->settings.servers);
	else if (!front_client_is_unix(asked))
		size = snprintf(body, sizeof(body), "%" PRIu64 "\n%s|%s|%u\n", version, address,
				address, asked.port);
	else
		return memcached_write_text(
			at, "ERROR a Unix socket has no address: set memcached.servers\r\n");
	return at + snprintf((char *)at, FRONT_PAGE_SIZE_MAX,
			     "CONFIG cluster 0 %d\r\n%s\r\nEND\r\n", size, body);
}
