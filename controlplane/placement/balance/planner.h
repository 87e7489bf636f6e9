/* SPDX-License-Identifier: BSD-3-Clause */
/* When the leader makes a plan by count, and when it ends one by load. */
#ifndef CONTROLPLANE_PLACEMENT_BALANCE_PLANNER_H
#define CONTROLPLANE_PLACEMENT_BALANCE_PLANNER_H

#include "controlplane/cluster/contract.h"
#include "controlplane/util/log.h"

/* There are two occasions:
 *
 * - The members have changed, or somebody asks. Every member then gets its share of the owners,
 *   unless cluster.auto_rebalance is off and nobody has asked.
 * - The table has been calm for a while. The backups are then levelled. So are the owners, if the
 *   table's plan has 'keeps_even'. Otherwise they stay, except on a member that leaves or is too
 *   full. A move by hand clears that flag, so its partition stays until the first occasion.
 *
 * The table has all that a plan depends on, so a new leader goes on where the last one has stopped.
 */

/* A plan waits at most so long for further changes of the members: see choose_wait(). */
#define PLANNER_SETTLE_MS 1500u

/* Every member runs one. Its owner sets the first two fields, and zeroes the others. Thread safety: none. */
struct planner {
	struct cluster *cluster;
	const struct log *log;

	uint64_t instances; /* a digest of the members that take part, */
	uint64_t map_stamp; /* and of the map when 'members' was computed */
	uint64_t members;   /* see struct table_plan */
	uint64_t members_since_ms;
	/* The next plan comes so long after 'members_since_ms'. */
	uint32_t wait_ms;
	/* The members have once stayed the same for PLANNER_SETTLE_MS. */
	bool has_settled;
	/* Since they last did, one was silent or sick. */
	bool follows_fault;
	bool has_seen_no_stop; /* At some time, no member was stopping. */
	/* A stopped member is awaited. */
	bool is_waiting;
	uint64_t table_index;
	uint64_t calm_since_ms; /* the table has not changed since */

	/* Of the leader: */
	uint64_t tend_at_ms;
	uint64_t relieve_at_ms; /* 0: no member is too full */
	uint64_t used_bytes;    /* by all members, at the last look */
	uint64_t
		emptied_until_ms; /* they are being emptied, and nobody is relieved before this time */
	uint64_t tended;          /* a digest of what the last look has seen */
	uint32_t copies;          /* of the last plan that it has made */
	uint64_t going_on_ms;     /* when a move by load was last under way */
};

/* Call it a few times a second, while the cluster uses its table. */
void planner_run(struct planner *planner, uint64_t now_ms);

/* Whether a plan is about to come that may move owners. */
bool planner_is_settling(const struct planner *planner);

/* Whether this node should begin no move, so that the next plan knows all that are under way. */
bool planner_wants_pause(const struct planner *planner, uint64_t now_ms);

#endif
