/* SPDX-License-Identifier: BSD-3-Clause */
/* What an operator does about partitions of a dead node: this node takes them, and their data is given up. */
#ifndef CONTROLPLANE_MIGRATION_PARTITION_CLAIM_H
#define CONTROLPLANE_MIGRATION_PARTITION_CLAIM_H

#include <stdint.h>

#include "controlplane/membership/partition_set.h"
#include "controlplane/util/refusal.h"

struct cluster;
struct migrator;

/* What became of it. */
struct partition_claims {
	uint32_t count; /* taken */
	struct partition_set partitions;
	uint32_t
		wait_s; /* refused, but not in so many seconds; 0: for another reason, or not at all */
	char error[REFUSAL_TEXT_SIZE]; /* why it was refused, and what to do */
};

/* Takes 'partition': with the data that is here when a migration of it is under way at this node, else empty. Refused as long as
 * somebody may serve it (contract.h). 0 or -errno. Thread safety: that of the cluster and the migrator.
 */
int partition_claim(struct cluster *cluster, struct migrator *migrator, uint32_t partition,
		    struct partition_claims *claims);

/* Takes all partitions that the map gives to the node named 'name', as partition_claim(), until one is refused. */
int partition_claim_all_of(struct cluster *cluster, struct migrator *migrator, const char *name,
			   struct partition_claims *claims);

#endif
