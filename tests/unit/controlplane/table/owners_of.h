/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets a test describe owners by a partition map, where the product takes a table. */
#ifndef TESTS_UNIT_CONTROLPLANE_TABLE_OWNERS_OF_H
#define TESTS_UNIT_CONTROLPLANE_TABLE_OWNERS_OF_H

#include <stdlib.h>

#include "controlplane/table/cluster_table.h"

/* Every call fills and returns the same table. */
static inline const struct cluster_table *owners_of(const struct partition_map *map)
{
	static struct cluster_table *table;

	if (!table)
		table = cluster_table_create(PARTITION_COUNT_MAX);
	if (!table)
		abort();
	cluster_table_take_map(table, map, 1);
	return table;
}

#endif
