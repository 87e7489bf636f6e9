/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets a node take back as many copies as it had before a restart or an outage, although they need its reserves.
 *
 * Writes fill a node until one reserve is left, whereas a new copy has to leave two. So a full node could not get all its copies back. The
 * other nodes keep their two reserves meanwhile, and go on taking writes.
 */
#ifndef CONTROLPLANE_MIGRATION_COPIES_REFILL_H
#define CONTROLPLANE_MIGRATION_COPIES_REFILL_H

#include <stdbool.h>
#include <stdint.h>

struct replica_manager;

/* All zero: the node has just started, and does not know how many copies it had. */
struct refill {
	uint64_t look_at_ms;
	bool is_known;
	uint32_t copy_count; /* that this node had when the cluster last lacked no copy */
};

/* To be called in each run of the replica manager. */
void refill_look(struct replica_manager *manager);

/* Whether a new backup of the partition may use this node's reserves. */
bool refill_covers(const struct replica_manager *manager, uint32_t partition);

#endif
