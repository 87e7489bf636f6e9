/* SPDX-License-Identifier: BSD-3-Clause */
/* A row for each partition, and one for each member. */
#include "controlplane/placement/balance/load_table.h"

#include <stdlib.h>

struct known_row {
	struct load_row row;
	uint64_t owner; /* that has reported last */
	uint64_t until_ms;
};

struct load_table {
	uint32_t member_count;
	struct member_load members[NODE_COUNT_MAX];
	struct known_row rows[];
};

struct load_table *load_table_create(uint32_t partition_count)
{
	return calloc(1, sizeof(struct load_table) + partition_count * sizeof(struct known_row));
}

const struct load_row *load_table_row(const struct load_table *table, uint64_t now_ms,
				      uint32_t partition)
{
	return now_ms < table->rows[partition].until_ms ? &table->rows[partition].row : NULL;
}

const struct member_load *load_table_member(const struct load_table *table, uint64_t now_ms,
					    uint64_t id)
{
	for (uint32_t i = 0; i < table->member_count; i++) {
		if (table->members[i].id == id && now_ms < table->members[i].until_ms)
			return &table->members[i];
	}
	return NULL;
}

static void take_member(struct load_table *table, uint64_t now_ms, uint64_t id,
			const struct load_report *report)
{
	const struct member_load *known = load_table_member(table, now_ms, id);
	uint32_t at = known ? (uint32_t)(known - table->members) : 0;
	struct member_load *member;

	while (!known && at < NODE_COUNT_MAX - 1 && now_ms < table->members[at].until_ms)
		at++;
	table->member_count += at == table->member_count;
	member = &table->members[at];
	member->id = id;
	member->until_ms = now_ms + LOAD_FRESH_MS;
	if (report->hot_key.size > 0)
		member->hot_until_ms = member->until_ms;
	if (report->hot_key.size > 0 || now_ms >= member->hot_until_ms)
		member->hot_key = report->hot_key;
}

void load_table_take(struct load_table *table, uint64_t now_ms, const struct cluster_table *owners,
		     uint64_t id, const struct load_report *report)
{
	uint32_t next = 0;

	take_member(table, now_ms, id, report);
	for (uint32_t p = report->first; p < report->end && p < owners->partition_count; p++) {
		struct known_row *known = &table->rows[p];
		struct load_row row = { .partition = p, .write_percent = known->row.write_percent };

		if (next < report->row_count && report->rows[next].partition == p)
			row = report->rows[next++];
		if (cluster_table_owner(owners, p) != id)
			continue;
		/* a new owner has served only a part of the time of its first report */
		if (known->owner == id || now_ms >= known->until_ms)
			known->row = row;
		known->owner = id;
		known->until_ms = now_ms + LOAD_FRESH_MS;
	}
}
