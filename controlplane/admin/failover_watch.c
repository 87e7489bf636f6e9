/* SPDX-License-Identifier: BSD-3-Clause */
/* The counter says how many partitions, the map from whom. */
#include "controlplane/admin/failover_watch.h"

#include <stdio.h>
#include <string.h>

static uint32_t count_gained(const struct failover_watch *watch, const struct partition_map *map,
			     uint64_t from, uint64_t self)
{
	uint32_t count = 0;

	for (uint32_t p = 0; p < map->partition_count; p++)
		count += watch->owners[p] == from && partition_map_owner(map, p) == self;
	return count;
}

/* Whether a partition of this node has had an owner that was not seen. */
static bool has_missed_owner(const struct failover_watch *watch, const struct partition_map *map,
			     uint64_t self)
{
	for (uint32_t p = 0; p < map->partition_count; p++) {
		if (partition_map_owner(map, p) == self &&
		    partition_map_epoch(map, p) > watch->epochs[p] + 1)
			return true;
	}
	return false;
}

/* Other partitions may have moved here meanwhile. So it is a member that has lost 'count' or more to this node and does not answer,
 * or else the only one that has lost so many.
 */
static const char *find_failed(const struct failover_watch *watch, const struct membership *members,
			       const struct partition_map *map, uint64_t count)
{
	uint64_t self = membership_self(members)->id;
	const char *name = "";
	uint32_t candidates = 0;

	for (uint32_t i = 0; i < membership_index_end(members); i++) {
		const struct member *member = membership_at(members, i);

		if (!member || member->node.id == self ||
		    count_gained(watch, map, member->node.id, self) < count)
			continue;
		if (member_state(member) == MEMBER_SUSPECT || member_state(member) == MEMBER_DEAD)
			return member->node.name;
		name = member->node.name;
		candidates++;
	}
	return candidates == 1 && !has_missed_owner(watch, map, self) ? name : "";
}

static void note(struct failover_watch *watch, const char *from, uint64_t partitions,
		 uint64_t now_ms)
{
	struct failover *last = &watch->failovers[(watch->count - 1) % FAILOVER_WATCH_KEPT];

	if (watch->count == 0 || strcmp(last->from, from) != 0 ||
	    now_ms - last->at_ms > FAILOVER_WATCH_SAME_MS) {
		last = &watch->failovers[watch->count++ % FAILOVER_WATCH_KEPT];
		*last = (struct failover){ .at_ms = now_ms };
		snprintf(last->from, sizeof(last->from), "%s", from);
	}
	last->partitions += partitions;
}

void failover_watch_look(struct failover_watch *watch, uint64_t taken,
			 const struct membership *members, const struct partition_map *map,
			 uint64_t now_ms)
{
	uint64_t count = taken - watch->taken;

	if (count > 0)
		note(watch, find_failed(watch, members, map, count), count, now_ms);
	watch->taken = taken;
	for (uint32_t p = 0; p < map->partition_count; p++) {
		watch->owners[p] = partition_map_owner(map, p);
		watch->epochs[p] = partition_map_epoch(map, p);
	}
}

json_t *failover_watch_json(const struct failover_watch *watch, uint64_t now_ms)
{
	json_t *array = json_array();

	for (uint64_t i = 1; array && i <= watch->count && i <= FAILOVER_WATCH_KEPT; i++) {
		const struct failover *failover =
			&watch->failovers[(watch->count - i) % FAILOVER_WATCH_KEPT];

		json_array_append_new(array,
				      json_pack("{ss? sI sI}", "from",
						failover->from[0] ? failover->from : NULL,
						"partitions", (json_int_t)failover->partitions,
						"ms_ago", (json_int_t)(now_ms - failover->at_ms)));
	}
	return array;
}
