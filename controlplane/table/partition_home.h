/* SPDX-License-Identifier: BSD-3-Clause */
/* Remembers where the copies of a partition were before one of their holders went away.
 *
 * That place is the partition's home. The plan aims at it when the holder is back, because the
 * holder has room for exactly those partitions, and may have kept their items. For example, c owns
 * a partition and a has its replica. c stops, so the entry becomes {a} and perhaps {a, b}. The home
 * stays {c, a} until the entry is that again, or until a plan chooses another place.
 *
 * A home binds nobody, and no command depends on it. So it does no harm that a table that release
 * 0.4.0 has saved has none. A partition without replicas gets none either. All functions are pure.
 */
#ifndef CONTROLPLANE_TABLE_PARTITION_HOME_H
#define CONTROLPLANE_TABLE_PARTITION_HOME_H

#include "controlplane/table/partition_goal.h"

/* Returns the partition's home. If the table remembers none, that is the present holders. */
struct partition_goal partition_home(const struct cluster_table *table, uint32_t partition);

/* These return what the table has to remember once the partition gets that entry, or that goal. */
struct partition_goal partition_home_after_entry(const struct cluster_table *table,
						 uint32_t partition,
						 const struct partition_entry *next);
struct partition_goal partition_home_after_goal(const struct cluster_table *table,
						uint32_t partition,
						const struct partition_goal *goal);

#endif
