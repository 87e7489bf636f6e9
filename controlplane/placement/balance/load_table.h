/* SPDX-License-Identifier: BSD-3-Clause */
/* What the members have last reported to the planner. */
#ifndef CONTROLPLANE_PLACEMENT_BALANCE_LOAD_TABLE_H
#define CONTROLPLANE_PLACEMENT_BALANCE_LOAD_TABLE_H

#include "controlplane/membership/load_message.h"
#include "controlplane/table/cluster_table.h"

/* A report holds for so long, so a few may get lost. */
#define LOAD_FRESH_MS 5000u

struct member_load {
	uint64_t id;
	uint64_t until_ms;
	struct node_key hot_key; /* the last one that it named, ... */
	uint64_t hot_until_ms;   /* ... since samples miss it now and then */
};

/* Thread safety: none. It knows no clock. */
struct load_table;

/* NULL without memory. free() ends it. */
struct load_table *load_table_create(uint32_t partition_count);

/* Only what member 'id' says of its own partitions counts. */
void load_table_take(struct load_table *table, uint64_t now_ms, const struct cluster_table *owners,
		     uint64_t id, const struct load_report *report);

/* Both: NULL when nothing fresh is known. */
const struct load_row *load_table_row(const struct load_table *table, uint64_t now_ms,
				      uint32_t partition);
const struct member_load *load_table_member(const struct load_table *table, uint64_t now_ms,
					    uint64_t id);

#endif
