/* SPDX-License-Identifier: BSD-3-Clause */
/* A bundle is one command that stands for the commands of any number of partitions, so that a
 * failover takes one commit.
 *
 * It has a set of partitions, and a rule that makes each one's command from its entry. The table
 * applies all of those commands or none.
 *
 * Like any command, a bundle must have no effect when it comes late. It has no room for the epoch
 * and change that each partition expects, so it has their sums. That is just as exact. Within an
 * era no epoch falls, so an equal sum means that each epoch is the same. Within an epoch no change
 * falls, so the same then holds for the changes.
 *
 * For example, b proposes to drop its backup a from two entries at (epoch 4, change 1) and (7, 3),
 * and expects the sums (11, 4). The datagram is duplicated. When the duplicate arrives, a has
 * recovered and is their backup again. The entries name the same instances as before, but are at
 * (4, 3) and (7, 5). The sums are (11, 8), so a stays.
 */
#ifndef CONTROLPLANE_TABLE_TABLE_BUNDLE_H
#define CONTROLPLANE_TABLE_TABLE_BUNDLE_H

#include "controlplane/table/cluster_table.h"

/* Makes a bundle that has the same effect as 'command', which the table allows. Returns false if no bundle has that effect. */
bool table_bundle_make(struct table_command *bundle, const struct cluster_table *table,
		       const struct table_command *command);

/* Adds the partitions of 'other' to 'bundle', if both are bundles with the same rule, and returns whether it did. The table must allow 'other'.
 * If it no longer allows 'bundle', it does not allow the result either.
 */
bool table_bundle_merge(struct table_command *bundle, const struct cluster_table *table,
			const struct table_command *other);

/* Whether the command is a bundle that gives a partition of its 'instance' to a backup. The table
 * must allow it.
 */
bool table_bundle_deposes(const struct cluster_table *table, const struct table_command *command);

#endif
