/* SPDX-License-Identifier: BSD-3-Clause */
/* A data plane as part of a cluster: users and their tickets, routes, fences, commands to partitions. */
#include <assert.h>
#include <errno.h>

#include "dataplane/transport/transport_client_seal.h"
#include "dataplane/transport/transport_peer_seal.h"
#include "dataplane/dataplane_state.h"

/* Old routes freed with one publication: more than one publication makes. */
#define OLD_ROUTES_FREED 4u

/* ---- users ---- */

static void free_access(void *context, void *access, uint32_t argument)
{
	(void)context, (void)argument;
	client_access_destroy(access);
}

int dataplane_set_users(struct dataplane *dp, const struct users *users, const uint8_t *keys,
			uint32_t key_count)
{
	struct client_access *before = dp->shared->access, *access;

	if (!dp->cipher)
		dp->cipher = seal_cipher_create(SEAL_FASTEST);
	if (!dp->cipher || client_seal_prepare(dp->shared, dp->period) < 0 ||
	    (!dp->old_access && reclaim_create(&dp->old_access, dp->period, free_access, NULL) < 0))
		return -ENOMEM;
	access = key_count ? client_access_create(dp->cipher, users, keys, key_count)
			   : client_access_create(dp->cipher, users, dp->lone_key, 1);
	if (!access)
		return -ENOMEM;
	access->users->serial = before ? before->users->serial + 1 : 1;
	__atomic_store_n(&dp->shared->access, access, __ATOMIC_RELEASE);
	if (!before)
		return 0;
	for (uint32_t i = 0; i < dp->options.worker_count; i++)
		bell_ring(&dp->workers[i].core->bell);
	reclaim_retire(dp->old_access, before, 0);
	reclaim_poll(dp->old_access, UINT32_MAX);
	bell_ring(&dp->shared->housekeeper);
	return 0;
}

/* Without a port, as in the simulation, the workers are told their time. */
uint64_t dataplane_now_ms(const struct dataplane *dp)
{
	if (!dp->shared->port)
		return dp->shared->cores[0]->now_ms;
	return (dp->shared->clock_epoch_ns + core_clock_read_ns(CLOCK_MONOTONIC)) / 1000000u;
}

bool dataplane_issue_ticket(const struct dataplane *dp, uint32_t lifetime_s, struct ticket *ticket,
			    uint8_t *sealed)
{
	uint64_t now_ms = dataplane_now_ms(dp);

	wire_put_u64(ticket->expiry_ms,
		     core_shared_unix_ms(dp->shared, now_ms) + lifetime_s * UINT64_C(1000));
	return client_access_issue(dp->shared->access, dp->cipher, ticket, sealed);
}

void dataplane_refusals(const struct dataplane *dp, uint32_t kind, uint64_t seen[WORKER_COUNT_MAX],
			struct client_refusal *news)
{
	*news = (struct client_refusal){ 0 };
	for (uint32_t i = 0; i < dp->options.worker_count; i++)
		client_refusal_gather(news, &dp->workers[i].core->refusals[kind], &seen[i]);
}

bool dataplane_take_flush(struct dataplane *dp, struct client_refusal *flush)
{
	for (uint32_t i = 0; i < dataplane_core_count(dp); i++) {
		if (client_flushes_take(&dp->shared->cores[i]->flushes, flush))
			return true;
	}
	return false;
}

/* ---- routes ---- */

static uint8_t access_of(enum partition_access access)
{
	static const uint8_t route_access[] = {
		[PARTITION_BY_ROUTE] = ROUTE_BY_OWNER,
		[PARTITION_WRITES_FENCED] = ROUTE_WRITES_PARKED,
		[PARTITION_ALL_FENCED] = ROUTE_PARKED,
		[PARTITION_REFUSED] = ROUTE_REFUSED,
	};

	return route_access[access];
}

static void publish(struct dataplane *dp, struct route_table *table)
{
	route_continue_history(table, dp->shared->route, dataplane_now_ms(dp));
	for (uint32_t p = 0; p < table->partition_count; p++)
		table->access[p] = access_of((enum partition_access)dp->access[p]);
	table->keeps_copies = dp->keeps_copies;
	if (dp->keeps_copies)
		table->features |= WIRE_FEATURE_COPIES;
	table->serial = ++dp->route_serial;
	reclaim_retire(dp->old_routes, route_publish(&dp->shared->route, table), 0);
	reclaim_poll(dp->old_routes, OLD_ROUTES_FREED);
	bell_ring(&dp->shared->housekeeper);
	dataplane_wake(dp);
}

int dataplane_set_routes(struct dataplane *dp, struct route_table *table)
{
	const struct port_options *port = &dp->options.port;
	const struct route_network network = { port->ipv4, port->gateway_ipv4, port->ipv4_prefix };
	int result = -EINVAL;

	if (table->partition_count == dp->options.partition_count)
		result = route_meet_neighbors(table, dp->shared->route, &network);
	if (result == 0)
		result = peer_seal_prepare(dp->shared, table);
	if (result < 0) {
		route_table_destroy(table);
		return result;
	}
	publish(dp, table);
	return 0;
}

void dataplane_serve_until(struct dataplane *dp, uint64_t until_ms)
{
	struct core_shared *shared = dp->shared;

	if (until_ms != 0)
		until_ms += shared->clock_epoch_ns / 1000000u;
	__atomic_store_n(&shared->serves_until_ms, until_ms, __ATOMIC_RELEASE);
}

/* All workers read this cache line in each turn, so it is written only for a change. */
void dataplane_set_clocks(struct dataplane *dp, int64_t item_ahead_ms, int64_t calendar_ahead_ms)
{
	struct core_shared *shared = dp->shared;
	uint64_t item_shift_ms = (uint64_t)item_ahead_ms - shared->clock_epoch_ns / 1000000u;
	uint64_t unix_shift_ms = item_shift_ms + (uint64_t)calendar_ahead_ms;

	if (shared->item_shift_ms != item_shift_ms)
		__atomic_store_n(&shared->item_shift_ms, item_shift_ms, __ATOMIC_RELAXED);
	if (shared->unix_shift_ms != unix_shift_ms)
		__atomic_store_n(&shared->unix_shift_ms, unix_shift_ms, __ATOMIC_RELAXED);
}

int dataplane_set_access(struct dataplane *dp, uint32_t partition, enum partition_access access)
{
	struct route_table *table;

	if (partition >= dp->options.partition_count)
		return -EINVAL;
	table = route_table_copy(dp->shared->route);
	if (!table)
		return -ENOMEM;
	dp->access[partition] = (uint8_t)access;
	publish(dp, table);
	return 0;
}

void dataplane_confirm_owner(struct dataplane *dp, uint32_t partition, uint32_t epoch)
{
	__atomic_store_n(&dp->shared->confirmed_epochs[partition], epoch, __ATOMIC_RELAXED);
}

uint64_t dataplane_barrier(const struct dataplane *dp)
{
	return dp->route_serial;
}

bool dataplane_barrier_passed(const struct dataplane *dp, uint64_t barrier)
{
	__atomic_thread_fence(__ATOMIC_SEQ_CST); /* for cores that sleep: see worker_sleep.c */
	for (uint32_t i = 0; i < dataplane_core_count(dp); i++) {
		const struct worker *worker = &dp->workers[i];

		if (worker->is_launched &&
		    __atomic_load_n(&worker->core->routes_seen, __ATOMIC_ACQUIRE) < barrier)
			return false;
	}
	return true;
}

/* ---- partitions ---- */

int dataplane_submit(struct dataplane *dp, struct partition_command *command)
{
	struct core *core;

	if (command->partition >= dp->options.partition_count)
		return -EINVAL;
	core = dp->workers[dp->shared->worker_of[command->partition]].core;
	command->is_done = false;
	command->is_finished = false;
	command->records_applied = 0;
	command->stuck_since_ms = 0;
	command->table_due_ms = 0;
	if (rte_ring_mp_enqueue(core->commands, command) != 0)
		return -EAGAIN;
	bell_ring(&core->bell);
	if (command->kind == PARTITION_DROP)
		dp->drops[command->partition]++;
	return 0;
}

uint32_t dataplane_drops(const struct dataplane *dp, uint32_t partition)
{
	return dp->drops[partition];
}

struct partition *dataplane_partition(const struct dataplane *dp, uint32_t partition)
{
	return shard_partition(dp->workers[dp->shared->worker_of[partition]].shard, partition);
}

/* ---- readers ---- */

struct reader *dataplane_reader_register(struct dataplane *dp, const char *name)
{
	struct reader *reader = reader_register(dp->readers, name);

	if (reader)
		reader_offline(reader);
	return reader;
}

void dataplane_reader_unregister(struct reader *reader)
{
	reader_online(reader);
	reader_unregister(reader);
}
