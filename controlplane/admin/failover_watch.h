/* SPDX-License-Identifier: BSD-3-Clause */
/* The last failovers in which this node took partitions over, for people to look at. */
#ifndef CONTROLPLANE_ADMIN_FAILOVER_WATCH_H
#define CONTROLPLANE_ADMIN_FAILOVER_WATCH_H

#include <jansson.h>

#include "controlplane/membership/membership.h"
#include "controlplane/membership/partition_map.h"

#define FAILOVER_WATCH_KEPT 8u
/* Partitions that are taken from one node within this time are one failover. */
#define FAILOVER_WATCH_SAME_MS 5000u

/* Thread safety: control thread only. All zero is a watch that has seen nothing. */
struct failover_watch {
	uint64_t taken; /* partitions, at the last look */
	uint64_t count; /* failovers ever seen; the latest ones are there */
	struct failover {
		uint64_t at_ms;
		uint64_t partitions;
		char from[NODE_NAME_SIZE]; /* "" = not known */
	} failovers[FAILOVER_WATCH_KEPT];
	uint64_t owners[PARTITION_COUNT_MAX]; /* these two at the last look */
	uint32_t epochs[PARTITION_COUNT_MAX];
};

/* 'taken' counts the partitions that this node has taken from owners that failed. Who failed is read from what has changed in the
 * map since the last look, so look every few seconds. Where that leaves a doubt, nobody is named.
 */
void failover_watch_look(struct failover_watch *watch, uint64_t taken,
			 const struct membership *members, const struct partition_map *map,
			 uint64_t now_ms);

/* [{"from", "partitions", "ms_ago"}], the latest first. A new reference, NULL when out of memory. */
json_t *failover_watch_json(const struct failover_watch *watch, uint64_t now_ms);

#endif
