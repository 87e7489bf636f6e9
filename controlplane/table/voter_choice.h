/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides which members vote. */
#ifndef CONTROLPLANE_TABLE_VOTER_CHOICE_H
#define CONTROLPLANE_TABLE_VOTER_CHOICE_H

#include "controlplane/table/voter_spread.h"

/* Makes one step towards active voters that are spread as voter_spread.h says. Failed voters go first. A step adds one voter,
 * drops one, or does both. Only members that are 'reachable', by their rows, are added. False: 'voters' stay as they are.
 * 'stopping' marks the rows of members whose process is about to end.
 */
bool voter_choice_improve(struct raft_voters *voters, const struct cluster_table *table,
			  const bool reachable[NODE_COUNT_MAX],
			  const bool stopping[NODE_COUNT_MAX]);

#endif
