/* SPDX-License-Identifier: BSD-3-Clause */
/* How many items a cluster has if each key counts once, and how many partitions lack copies. */
#ifndef CONTROLPLANE_ADMIN_ITEM_CENSUS_H
#define CONTROLPLANE_ADMIN_ITEM_CENSUS_H

#include <jansson.h>

/* Of a node's answer: the number of items that it has of each partition. */
#define ITEM_CENSUS_FIELD "partition_items"

/* 'nodes' is [{"name", ITEM_CENSUS_FIELD}], without that field for nodes that have not told it. 'map' is the reply of
 * /v1/partitions. Returns {"items", "partitions_uncounted", "partitions_lacking_copies"}: a new reference, NULL when out of memory.
 *
 * A partition is uncounted if neither its owner nor a backup that is in step has told its items.
 */
json_t *item_census(const json_t *nodes, const json_t *map);

#endif
