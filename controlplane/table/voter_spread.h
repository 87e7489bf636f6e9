/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds the voters that survive the most, given which members fail together: those of one zone, and proxies, which end with their application.
 *
 * Of two sets of voters, the better one is found by the first of these rules that tells them apart:
 *
 * 1. It is nearer to having VOTER_COUNT_KEPT voters.
 * 2. Members with data have a majority in it.
 * 3. Fewer zones have half of its votes or more.
 * 4. It has more voters. A flapping member is worse than a free place, because each of its failures costs elections.
 * 5. More of them have data, fewer share a zone, and more have a disk.
 *
 * For example, four members are in the zones x, x, y and z. If all voted, the loss of x would leave two of four votes, which is no majority.
 * So only three vote, by rule 3. When a fifth member joins in y, all five vote, by rule 4.
 */
#ifndef CONTROLPLANE_TABLE_VOTER_SPREAD_H
#define CONTROLPLANE_TABLE_VOTER_SPREAD_H

#include "controlplane/table/cluster_table.h"
#include "controlplane/table/raft.h"

/* A cluster keeps so many voters even if some of them are silent, because those may return. */
#define VOTER_COUNT_KEPT 3u

/* Rule 5 as the costs of one voter. A voter pays for each other voter in its zone. */
#define VOTER_COST_NO_DISK 1u
#define VOTER_COST_SAME_ZONE 2u
#define VOTER_COST_WEIGHTLESS 30u

/* Returns the best voters among the active members that may vote and are 'reachable', by their rows. It keeps 'present' voters where it can. */
struct raft_voters voter_spread_find(const struct raft_voters *present,
				     const struct cluster_table *table,
				     const bool reachable[NODE_COUNT_MAX]);

#endif
