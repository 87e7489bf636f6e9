/* SPDX-License-Identifier: BSD-3-Clause */
/* The leases and waits that follow from a member's cluster.failover_ms.
 *
 * The option says how long the others wait for that member. It is fixed for the life of a process,
 * and the table has it in that instance's row. A node measures its own leases by its own option,
 * and its wait for another node by that node's row. So a lease and the wait for its end always
 * follow from the same number, however old the waiting node's table is. An instance without a row
 * gets the default, which is the longest.
 *
 * For example, a and b have 1000, and a restarts with 3500. Its leases on b's streams now last
 * 1,500 ms. If b went by its own option, or by a's earlier row, it would take over after 700 ms
 * while a still answers reads. But that row names another instance, so b waits 3,250 ms.
 */
#ifndef CONTROLPLANE_TABLE_FAILOVER_TIMES_H
#define CONTROLPLANE_TABLE_FAILOVER_TIMES_H

#include "controlplane/table/cluster_table.h"

/* The bounds of cluster.failover_ms. A new era waits for the longer time, so no lease may be longer. */
#define FAILOVER_MS_MIN 1000u
#define FAILOVER_MS_MAX 3500u

/* These are the longest times, which a member has by default. */
#define FAILOVER_STREAM_LEASE_MS_MAX 1500u
#define FAILOVER_CLAIM_MS_MAX 3250u
#define FAILOVER_TABLE_LEASE_MS_MAX 5000u
#define TABLE_ASK_MS 500u

struct failover_times {
	/* Another node's clock may count this many milliseconds while the member's counts 100. */
	uint32_t clock_percent;
	/* As an owner, the member answers for so long after it sent a datagram that its backups have acknowledged. */
	uint32_t stream_lease_ms;
	uint32_t claim_ms;       /* Its backup takes over so long after the last acknowledgement. */
	uint32_t doubt_ms;       /* A partner begins a poll when the member is quiet for so long. */
	uint32_t silent_ms;      /* A poll's probe fails when it has no answer for so long. */
	uint32_t heartbeat_ms;   /* The leader confirms the member's asks at this interval. */
	uint32_t election_ms;    /* The voters replace a leader that is silent for so long. */
	uint32_t ask_ms;         /* It asks the leader for a lease at this interval. */
	uint32_t table_lease_ms; /* That lease lasts so long, unless cluster.fence_ms is set. */
	uint32_t margin_ms; /* The wait for that lease allows this much for replies under way. */
};

/* 'failover_ms' is within its bounds, or is 0 for the default. */
struct failover_times failover_times(uint32_t failover_ms);

/* Returns the times of that instance, or the longest ones if it has no row. */
struct failover_times failover_times_of(const struct cluster_table *table,
					const struct node_instance *instance);

/* Returns the shortest times of any member that has not expired. */
struct failover_times failover_times_shortest(const struct cluster_table *table);

/* Returns how long a lease of the table may last by another node's clock. */
uint64_t failover_lease_wait_ms(uint32_t failover_ms, uint32_t lease_ms);

#endif
