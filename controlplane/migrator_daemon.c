/* SPDX-License-Identifier: BSD-3-Clause */
/* What happens on the bus goes to the migrator, what it wants goes there; and it gets its time. */
#include "controlplane/migrator_daemon.h"

#include <assert.h>
#include <errno.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>

#include "controlplane/migration/cpu_wait.h"
#include "controlplane/migration/sync_links.h"

static_assert(OPTION_MIGRATION_JOBS_MAX <= MIGRATION_JOBS_MAX, "as many as an operator asks for");

/* Between two looks at the channels. */
#define LINKS_TICK_MS 100u
/* Between two looks at how long threads waited for a CPU. */
#define CPU_WAIT_TICK_MS 20u

/* Buffers up to this size come from the heap, not from a mapping of their own. */
#define HEAP_BUFFER_SIZE_MAX (16 << 20)
/* Freed memory that stays in the heap while partitions move. */
#define HEAP_KEPT_SIZE_MAX (256 << 20)
/* The kernel gets that memory back so long after the last move. */
#define HEAP_KEPT_MS 1000u

struct migrator_daemon {
	struct migrator_daemon_options options;
	struct migrator *migrator;
	struct reader *reader;
	struct sync_links *links; /* NULL = a node by itself */
	struct event *timer;
	uint64_t ticked_ms;
	struct cpu_wait *cpu_wait; /* NULL = not started */
	uint64_t waited_ms;        /* when it was looked at */
	uint64_t waited_us;
	bool is_heap_kept; /* partitions have moved since the kernel last got memory back */
	uint64_t moved_ms; /* when one last did */
	bool is_running; /* run() is on the stack: it sets the timer itself */
};

static uint64_t now_of(const struct migrator_daemon *daemon)
{
	return world_now_ms(daemon->options.world);
}

static const struct membership *members_of(const struct migrator_daemon *daemon)
{
	return gossip_membership(cluster_gossip(daemon->options.cluster));
}

/* ---- time ---- */

/* Whether the timer comes within 'wait_us' anyway. */
static bool is_timer_set(const struct migrator_daemon *daemon, uint64_t wait_us)
{
	struct timeval now, at;
	int64_t left_us;

	if (!event_pending(daemon->timer, EV_TIMEOUT, &at) ||
	    event_base_gettimeofday_cached(daemon->options.base, &now) != 0)
		return false;
	left_us = (int64_t)(at.tv_sec - now.tv_sec) * 1000000 + (at.tv_usec - now.tv_usec);
	return left_us <= (int64_t)wait_us;
}

/* Never later than it is set already: whoever wakes the migrator often must not keep it from its turn. */
static void set_timer(struct migrator_daemon *daemon)
{
	uint64_t wait_us = migrator_wait_us(daemon->migrator);
	struct timeval time;

	if (daemon->is_running || is_timer_set(daemon, wait_us))
		return;
	time = (struct timeval){ 0, (suseconds_t)wait_us };
	event_add(daemon->timer, &time);
}

static void tick(struct migrator_daemon *daemon)
{
	uint64_t now_ms = now_of(daemon);

	if (!daemon->links || now_ms - daemon->ticked_ms < LINKS_TICK_MS)
		return;
	daemon->ticked_ms = now_ms;
	sync_links_tick(daemon->links);
}

/* Each partition needs megabytes of buffers for some milliseconds. If the heap returned them every time, the next partition would pay for
 * thousands of page faults: up to half of the control thread's time.
 */
static void keep_heap(void)
{
	mallopt(M_MMAP_THRESHOLD, HEAP_BUFFER_SIZE_MAX);
	mallopt(M_TRIM_THRESHOLD, HEAP_KEPT_SIZE_MAX);
}

static void return_heap(struct migrator_daemon *daemon)
{
	uint64_t now_ms = now_of(daemon);

	if (!migrator_is_idle(daemon->migrator)) {
		daemon->is_heap_kept = true;
		daemon->moved_ms = now_ms;
	} else if (daemon->is_heap_kept && now_ms - daemon->moved_ms >= HEAP_KEPT_MS) {
		daemon->is_heap_kept = false;
		malloc_trim(0);
	}
}

static void on_timer(evutil_socket_t fd, short events, void *context)
{
	struct migrator_daemon *daemon = context;

	(void)fd;
	(void)events;
	daemon->is_running = true;
	tick(daemon);
	migrator_run(daemon->migrator);
	return_heap(daemon);
	daemon->is_running = false;
	set_timer(daemon);
}

/* ---- the bus ---- */

static bool find_address(void *context, uint64_t node, struct node_address *address)
{
	const struct member *member = membership_find(members_of(context), node);

	if (!member || member_state(member) > MEMBER_SUSPECT)
		return false;
	*address = member->node.control;
	return true;
}

static void on_frame(void *context, uint64_t node, const uint8_t *bytes, size_t size)
{
	struct migrator_daemon *daemon = context;

	migrator_take_frame(daemon->migrator, node, bytes, size);
}

static void on_connected(void *context, uint64_t node)
{
	struct migrator_daemon *daemon = context;

	migrator_connected(daemon->migrator, node);
}

static int create_links(struct migrator_daemon *daemon)
{
	const struct sync_links_host host = { daemon, find_address, on_frame, on_connected };
	struct bus_transport *bus = daemon->options.bus;

	return bus ? sync_links_create(&daemon->links, bus, daemon->options.world, &host) : 0;
}

/* ---- what the migrator wants ---- */

static void host_send(void *context, uint64_t node, const uint8_t *bytes, size_t size)
{
	struct migrator_daemon *daemon = context;

	if (daemon->links)
		sync_links_send(daemon->links, node, bytes, size);
}

static void host_reset(void *context, uint64_t node)
{
	struct migrator_daemon *daemon = context;

	if (daemon->links)
		sync_links_reset(daemon->links, node);
}

static void host_wake(void *context)
{
	set_timer(context);
}

static uint64_t waited_us(struct migrator_daemon *daemon)
{
	uint64_t now_ms = now_of(daemon);

	if (now_ms - daemon->waited_ms >= CPU_WAIT_TICK_MS) {
		daemon->waited_ms = now_ms;
		daemon->waited_us = cpu_wait_us(daemon->cpu_wait);
	}
	return daemon->waited_us;
}

static void host_load(void *context, struct copy_load *load)
{
	struct migrator_daemon *daemon = context;
	struct core_counters counters;

	dataplane_counters(daemon->options.dataplane, &counters);
	*load = (struct copy_load){ .requests = core_counters_asked(&counters),
				    .cpu_us = world_cpu_us(daemon->options.world),
				    .waited_us = waited_us(daemon) };
}

/* ---- life ---- */

/* A source that only drops what it gave away keeps no other one waiting. */
static uint32_t source_max(const struct options *options)
{
	uint32_t jobs = 2 * (uint32_t)options->migration_jobs;

	return jobs < MIGRATION_JOBS_MAX ? jobs : MIGRATION_JOBS_MAX;
}

/* As many batches under way as one channel holds, were all jobs to use the same one. */
static uint32_t window_of(const struct options *options, uint32_t batch_size)
{
	uint32_t window = BUS_CHANNEL_PENDING_MAX / (2 * batch_size * options->migration_jobs);

	if (window > MIGRATION_WINDOW_MAX)
		return MIGRATION_WINDOW_MAX;
	return window > 0 ? window : 1;
}

static int create_migrator(struct migrator_daemon *daemon)
{
	const struct options *options = daemon->options.options;
	struct migrator_options migrator = {
		.cluster = daemon->options.cluster,
		.dataplane = daemon->options.dataplane,
		.reader = daemon->reader,
		.world = daemon->options.world,
		.log = daemon->options.log,
		.source_max = source_max(options),
		.target_max = options->migration_jobs,
		.ring_size = options->migration_ring,
		.memory_size =
			options->storage_eviction == EVICTION_NONE ? options->storage_memory : 0,
		.host = { daemon, host_send, host_reset, host_wake, host_load },
	};

	migration_options_default(&migrator.migration);
	migrator.migration.window = window_of(options, migrator.migration.batch_size);
	migrator.migration.bytes_per_s = options->migration_rate;
	/* All of it is no limit. */
	if (options->migration_cpu < 100)
		migrator.migration.cpu_permille = options->migration_cpu * 10;
	else
		migrator.migration.cpu_permille = 0;
	return migrator_create(&daemon->migrator, &migrator);
}

static int create_parts(struct migrator_daemon *daemon)
{
	daemon->reader = dataplane_reader_register(daemon->options.dataplane, "migrator");
	daemon->timer = evtimer_new(daemon->options.base, on_timer, daemon);
	if (!daemon->reader || !daemon->timer)
		return -ENOMEM;
	return create_migrator(daemon);
}

int migrator_daemon_create(struct migrator_daemon **daemon,
			   const struct migrator_daemon_options *options, char *error,
			   size_t error_size)
{
	struct migrator_daemon *new = calloc(1, sizeof(*new));
	int result;

	snprintf(error, error_size, "out of memory");
	if (!new)
		return -ENOMEM;
	new->options = *options;
	result = create_parts(new);
	if (result != 0) {
		migrator_daemon_destroy(new);
		return result;
	}
	*daemon = new;
	return 0;
}

int migrator_daemon_start(struct migrator_daemon *daemon)
{
	int result = create_links(daemon);

	if (result != 0)
		return result;
	daemon->cpu_wait = cpu_wait_create();
	if (!daemon->cpu_wait)
		return -ENOMEM;
	keep_heap();
	migrator_start(daemon->migrator);
	set_timer(daemon);
	return 0;
}

/* Whether another node does not know yet what it needs to know. */
static bool is_awaited(const struct migrator_daemon *daemon)
{
	return !migrator_is_decided(daemon->migrator) ||
	       (daemon->links && sync_links_pending(daemon->links) > 0);
}

void migrator_daemon_stop(struct migrator_daemon *daemon, uint32_t ms_max)
{
	uint64_t until_ms = now_of(daemon) + ms_max;

	migrator_stop(daemon->migrator);
	while (is_awaited(daemon) && now_of(daemon) < until_ms) {
		set_timer(daemon);
		event_base_loop(daemon->options.base, EVLOOP_ONCE);
	}
}

void migrator_daemon_destroy(struct migrator_daemon *daemon)
{
	if (!daemon)
		return;
	sync_links_destroy(daemon->links);
	cpu_wait_destroy(daemon->cpu_wait);
	migrator_destroy(daemon->migrator);
	if (daemon->timer)
		event_free(daemon->timer);
	if (daemon->reader)
		dataplane_reader_unregister(daemon->reader);
	free(daemon);
}

struct migrator *migrator_daemon_migrator(const struct migrator_daemon *daemon)
{
	return daemon->migrator;
}

struct reader *migrator_daemon_reader(const struct migrator_daemon *daemon)
{
	return daemon->reader;
}
