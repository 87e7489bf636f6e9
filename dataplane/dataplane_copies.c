/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads the workers' state of replication for the control thread, and prepares them for copies. */
#include "dataplane/dataplane_copies.h"

#include "dataplane/dataplane_state.h"
#include "dataplane/replication/replication_core.h"
#include "storage/shard_copy.h"

/* Returns the replication state of the partition's worker, or NULL if it has none yet. */
static struct replication *copies_of(const struct dataplane *dp, uint32_t partition)
{
	const struct core *core = dp->workers[dp->shared->worker_of[partition]].core;

	return __atomic_load_n(&core->replication, __ATOMIC_ACQUIRE);
}

/* Converts a time of the cores' clocks to the monotonic clock. 0 stays 0. */
static uint64_t monotonic_ms(const struct dataplane *dp, uint64_t unix_ms)
{
	return unix_ms ? unix_ms - dp->shared->clock_epoch_ns / 1000000u : 0;
}

void dataplane_copy_status(const struct dataplane *dp, uint32_t partition, uint32_t slot,
			   struct copy_status *status)
{
	const struct replication *replication = copies_of(dp, partition);
	const struct copy_status *from;
	uint16_t stream_slot;

	*status = (struct copy_status){ .state = COPY_NONE };
	if (!replication)
		return;
	from = &replication->out[partition].slots[slot].status;
	stream_slot = __atomic_load_n(&replication->out[partition].slots[slot].stream_slot,
				      __ATOMIC_ACQUIRE);
	if (stream_slot == STREAM_SLOT_NONE)
		return;
	status->state = __atomic_load_n(&from->state, __ATOMIC_ACQUIRE);
	status->refusal = __atomic_load_n(&from->refusal, __ATOMIC_RELAXED);
	status->copy = __atomic_load_n(&from->copy, __ATOMIC_RELAXED);
	status->version_acked = __atomic_load_n(&from->version_acked, __ATOMIC_RELAXED);
	status->answered_ms = monotonic_ms(
		dp, __atomic_load_n(&replication->stream_slots[stream_slot].answered_ms,
				    __ATOMIC_RELAXED));
}

uint64_t dataplane_copy_answered_ms(const struct dataplane *dp, uint32_t partition)
{
	const struct replication *replication = copies_of(dp, partition);

	return replication ? monotonic_ms(dp, replication_apply_answered_ms(replication->apply,
									    partition))
			   : 0;
}

uint64_t dataplane_copy_ignored_ms(const struct dataplane *dp, uint32_t partition)
{
	const struct replication *replication = copies_of(dp, partition);

	return replication ? monotonic_ms(dp, replication_apply_ignored_ms(replication->apply,
									   partition))
			   : 0;
}

bool dataplane_copy_lacked_memory(const struct dataplane *dp, uint32_t partition, uint64_t copy)
{
	const struct replication *replication = copies_of(dp, partition);

	return replication && copy != 0 &&
	       replication_apply_starved(replication->apply, partition) == copy;
}

bool dataplane_has_stream_leases(const struct dataplane *dp, uint32_t partition, uint64_t now_ms)
{
	const struct core *core = dp->workers[dp->shared->worker_of[partition]].core;
	const struct replication *replication = copies_of(dp, partition);

	return !replication || !__atomic_load_n(&core->has_backups, __ATOMIC_ACQUIRE) ||
	       now_ms < monotonic_ms(dp, __atomic_load_n(&replication->leased_until_ms,
							 __ATOMIC_ACQUIRE));
}

bool dataplane_has_troubled_stream(const struct dataplane *dp, uint64_t since_ms)
{
	for (uint32_t i = 0; i < dp->options.worker_count; i++) {
		const struct replication *replication =
			__atomic_load_n(&dp->workers[i].core->replication, __ATOMIC_ACQUIRE);
		uint64_t ms;

		if (!replication)
			continue;
		ms = RTE_MIN(__atomic_load_n(&replication->all_answered_ms, __ATOMIC_RELAXED),
			     replication_apply_all_answered_ms(replication->apply));
		if (ms != UINT64_MAX && monotonic_ms(dp, ms) <= since_ms)
			return true;
	}
	return false;
}

struct dataplane_peer dataplane_take_full_backup(struct dataplane *dp, uint32_t worker)
{
	struct replication *replication =
		__atomic_load_n(&dp->workers[worker].core->replication, __ATOMIC_ACQUIRE);
	uint64_t address =
		replication ? __atomic_exchange_n(&replication->full_backup, 0, __ATOMIC_RELAXED)
			    : 0;

	return (struct dataplane_peer){ (uint32_t)(address >> 16), (uint16_t)address };
}

void dataplane_set_backups(struct dataplane *dp, uint32_t partition, uint32_t count)
{
	/* A needless store would take the cache line from the workers. */
	if (dp->shared->backups[partition] != count)
		__atomic_store_n(&dp->shared->backups[partition], (uint8_t)count, __ATOMIC_RELAXED);
}

uint64_t dataplane_copies_bytes_max(uint32_t mtu)
{
	return replication_core_bytes_max(mtu);
}

void dataplane_open_reserves(struct dataplane *dp, bool is_open)
{
	for (uint32_t i = 0; i < dp->options.worker_count; i++)
		shard_open_reserve(dp->workers[i].shard, is_open);
}

int dataplane_keep_copies(struct dataplane *dp, const struct copy_settings *settings,
			  bool has_backups)
{
	int result = 0;

	for (uint32_t i = 0; i < dp->options.worker_count && result == 0; i++)
		result = replication_core_prepare(dp->workers[i].core, settings, has_backups);
	dp->keeps_copies |= has_backups && result == 0;
	dataplane_wake(dp);
	return result;
}
