/* SPDX-License-Identifier: BSD-3-Clause */
/* Copies that this node keeps for an owner that is gone: they may be the last ones. */
#ifndef CONTROLPLANE_MIGRATION_COPIES_LAST_COPY_H
#define CONTROLPLANE_MIGRATION_COPIES_LAST_COPY_H

#include "controlplane/migration/copies/manager.h"

/* Whether this node is in step with a partition that it does not serve, and the owner has ended or is dead. With 'is_stopping' a doubt is
 * enough. An owner that was stopped has seen to its items itself.
 * A stopping node also counts an old copy, if no holder of a newer one answers.
 */
bool last_copy_is_here(const struct replica_manager *manager, const struct cluster *cluster,
		       uint32_t partition, bool is_stopping);

#endif
