/* SPDX-License-Identifier: BSD-3-Clause */
/* Each time lies on a straight line between its values at the two bounds of the option. */
#include "controlplane/table/failover_times.h"

#include <assert.h>
#include <sys/param.h>

#include "controlplane/table/raft.h"

static uint32_t between(uint32_t failover_ms, uint32_t shortest, uint32_t longest)
{
	return shortest + (longest - shortest) * (failover_ms - FAILOVER_MS_MIN) /
				  (FAILOVER_MS_MAX - FAILOVER_MS_MIN);
}

struct failover_times failover_times(uint32_t failover_ms)
{
	const uint32_t ms = failover_ms != 0 ? failover_ms : FAILOVER_MS_MAX;
	const struct failover_times times = {
		.clock_percent = between(ms, 130, 200),
		.stream_lease_ms = between(ms, 500, FAILOVER_STREAM_LEASE_MS_MAX),
		.claim_ms = between(ms, 700, FAILOVER_CLAIM_MS_MAX),
		.doubt_ms = between(ms, 150, 500),
		.silent_ms = between(ms, 400, 1000),
		.heartbeat_ms = between(ms, 80, RAFT_HEARTBEAT_MS),
		.election_ms = between(ms, 400, RAFT_ELECTION_MS),
		.ask_ms = between(ms, 150, TABLE_ASK_MS),
		.table_lease_ms = between(ms, 1300, FAILOVER_TABLE_LEASE_MS_MAX),
		.margin_ms = between(ms, 150, 1000),
	};

	assert(ms >= FAILOVER_MS_MIN && ms <= FAILOVER_MS_MAX);
	/* An owner with the slowest clock has stopped answering before its backup takes over. */
	assert(times.stream_lease_ms * times.clock_percent < times.claim_ms * 100);
	/* A healthy member keeps its lease while a dead leader is replaced. */
	assert(2 * (times.ask_ms + times.heartbeat_ms + times.election_ms) < times.table_lease_ms);
	return times;
}

struct failover_times failover_times_of(const struct cluster_table *table,
					const struct node_instance *instance)
{
	const struct table_member *row = cluster_table_find(table, instance->id);

	return failover_times(
		row && node_instance_equals(&row->instance, instance) ? row->failover_ms : 0);
}

struct failover_times failover_times_shortest(const struct cluster_table *table)
{
	uint32_t shortest_ms = FAILOVER_MS_MAX;

	for (uint32_t row = 0; row < table->member_end; row++) {
		const struct table_member *member = &table->members[row];

		if (member->failover_ms != 0 && member->standing != TABLE_EXPIRED)
			shortest_ms = MIN(shortest_ms, member->failover_ms);
	}
	return failover_times(shortest_ms);
}

uint64_t failover_lease_wait_ms(uint32_t failover_ms, uint32_t lease_ms)
{
	const struct failover_times times = failover_times(failover_ms);

	return (uint64_t)lease_ms * times.clock_percent / 100 + times.margin_ms;
}
