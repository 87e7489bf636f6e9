/* SPDX-License-Identifier: BSD-3-Clause */
/* One change of the cluster's size at a time, and none while partitions are on their way. */
#ifndef CONTROLPLANE_CLUSTER_RESIZE_H
#define CONTROLPLANE_CLUSTER_RESIZE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "controlplane/membership/membership.h"
#include "controlplane/table/cluster_table.h"

/* A partition on its way, as living members announce it. */
struct resize_move {
	uint32_t partition;
	const struct node *from; /* NULL = not known */
	const struct node *to;   /* NULL = not announced (any more) */
};

/* Thread safety: pure functions.
 *
 * Finds the lowest partition on its way that is at least 'first'. Those that the member 'except' announces
 * are skipped (0 = none are): a dead node's own jobs do not stand in the way of its removal. False: there
 * is none.
 */
bool resize_find_move(const struct membership *membership, const struct cluster_table *owners,
		      uint64_t except, uint32_t first, struct resize_move *move);

/* Writes "from a to b" into 'text', and returns it. An end that is not known is left out. */
#define RESIZE_WAY_SIZE (2 * NODE_NAME_SIZE + 8)
const char *resize_describe_way(const struct resize_move *move, char text[RESIZE_WAY_SIZE]);

/* A living member that leaves; NULL = none does. */
const struct node *resize_find_leaving(const struct membership *membership);

/* The partitions that living members take or give. */
void resize_collect_moving(const struct membership *membership, struct partition_set *moving);

/* Whether the size may be changed now: 0, or -EBUSY and a sentence in 'error' that names the partition on
 * its way, or the node that leaves, and says what to do. Moves of the partitions in 'yielding' (NULL = none) are not in the way.
 */
int resize_check(const struct membership *membership, const struct cluster_table *owners,
		 uint64_t except, const struct partition_set *yielding, char *error,
		 size_t error_size);

#endif
