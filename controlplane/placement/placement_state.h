/* SPDX-License-Identifier: BSD-3-Clause */
/* The state of placement/. No other folder may include this file. */
#ifndef CONTROLPLANE_PLACEMENT_PLACEMENT_STATE_H
#define CONTROLPLANE_PLACEMENT_PLACEMENT_STATE_H

#include "controlplane/cluster/contract.h"
#include "controlplane/placement/load_reports.h"
#include "storage/room.h"

/* What this node wants of the table's plan: see goals.h. */
struct placement_goals {
	struct cluster_entering *entering; /* NULL: nothing */
	bool is_asking;
	bool asks_by_count;
	bool knows_requests; /* the voters have confirmed the table since this node began to ask, */
	uint32_t requests_before; /* and it had so many requests then */
	uint64_t asked_ms;        /* what table_node_ask() returned at that beginning */
};

/* What the items of a partition take. */
struct cluster_size {
	struct room_need own;
	uint64_t reported_bytes; /* by its owner */
	uint64_t reported_until_ms;
};

/* A change of the number of copies that is under way: see copy_count.c. */
struct copy_count {
	uint32_t ordered; /* The operator wants this number. It is 0 once the table has it. */
	uint64_t
		ordered_version; /* The table had this 'copies_version' when the order was given. */
	uint64_t
		mixed_version; /* This is 1 + 'copies_version' when a member last ran release 0.3.0. */
	uint64_t look_at_ms; /* The leader next looks for room for more copies at this time. */
	uint32_t fitting;    /* This number had room at its last look; 0 if none had. */
};

struct placement {
	struct placement_goals goals;
	uint32_t moves_left;           /* See placement_set_moves_left(). */
	struct partition_set yielding; /* See placement_set_yielding(). */
	struct copy_count copies;
	struct placement_load_listener load_listener;
	struct cluster_size sizes[PARTITION_COUNT_MAX];
	uint64_t restore_notice_ends_ms; /* See restore_notice.h. */
};

static inline struct placement *placement_of(const struct cluster *cluster)
{
	return cluster_upper(cluster)->placement;
}

#endif
