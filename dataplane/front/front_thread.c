/* SPDX-License-Identifier: BSD-3-Clause */
/* Gives dialects the clocks, limits and items of their thread. It is their only access to struct
 * core.
 *
 * It runs on the thread that serves the connection.
 */
#include "dataplane/front/front_host.h"

#include "dataplane/core/core_time.h"
#include "dataplane/worker/request_forward.h"
#include "dataplane/worker/worker_direct_read.h"

void front_host_read_core(struct front_host *host)
{
	const struct core_shared *shared = host->core->shared;

	host->now_ms = &host->core->now_ms;
	host->route = &host->core->route;
	host->thread_index = host->core->index;
	host->key_secret = &shared->key_secret;
	host->partition_count = shared->partition_count;
	host->has_slots = shared->has_slots;
	host->value_size_max = shared->value_size_max;
	host->item_value_size_max = shared->item_value_size_max;
	host->large_value_size_max = shared->large_value_size_max;
	host->output_size_min =
		RTE_MAX(shared->datagram_size_max, FRONT_PAGE_SIZE_MAX) + FRONT_REPLY_SIZE_MAX;
}

uint64_t front_item_ms(const struct front_host *host)
{
	return core_item_ms(host->core);
}

uint64_t front_unix_ms(const struct front_host *host)
{
	return core_unix_ms(host->core);
}

uint64_t front_calendar_ms(const struct front_host *host)
{
	return core_time_calendar_ms(host->core);
}

bool front_is_stopping(const struct front_host *host)
{
	return host->core->command_seen != CORE_RUN;
}

bool front_reaches_node(const struct front_host *host, uint16_t node)
{
	return request_forward_reaches(&front_route(host)->peers[node]);
}

bool front_is_owner_confirmed(const struct front_host *host, uint32_t partition)
{
	return __atomic_load_n(&host->core->shared->confirmed_epochs[partition],
			       __ATOMIC_RELAXED) == front_route(host)->epochs[partition];
}

const struct partition *front_partition(const struct front_host *host, uint32_t partition)
{
	const struct core_shared *shared = host->core->shared;

	return shard_partition(shared->cores[shared->worker_of[partition]]->shard, partition);
}

struct key_digest front_key_digest(const struct front_host *host, const uint8_t *key, uint32_t size)
{
	return key_digest(host->key_secret, key, size);
}

void front_slot_set_key(struct front_slot *slot, const uint8_t *key, uint32_t size)
{
	const struct front_session *session = slot->request.caller;

	assert(slot->use == FRONT_USE_NONE);
	slot->hash = core_key_hash(session->host->core->shared, key, size);
}

uint32_t front_hash_bucket(uint32_t hash, uint32_t count)
{
	return core_hash_bucket(hash, count);
}

bool front_find_local(const struct front_host *host, const uint8_t *key, uint32_t key_size,
		      const struct wire_descriptor *descriptor, struct proxy_local_value *value)
{
	return proxy_local_value_find(host->core, key, key_size, descriptor, value);
}

uint32_t front_read(const struct front_host *host, struct shard_batch *batch)
{
	return direct_read(host->core, batch);
}

bool front_read_parts(const struct front_host *host, const struct shard_batch *batch, uint32_t i,
		      uint8_t *to)
{
	return direct_read_parts(host->core, batch, i, to);
}

uint32_t front_read_count(const struct front_host *host, const struct shard_batch *batch,
			  uint32_t count)
{
	return direct_read_count(host->core, batch, count);
}
