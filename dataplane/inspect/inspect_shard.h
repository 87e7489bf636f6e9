/* SPDX-License-Identifier: BSD-3-Clause */
/* What the workers store, for readers in the control plane. */
#ifndef DATAPLANE_INSPECT_INSPECT_SHARD_H
#define DATAPLANE_INSPECT_INSPECT_SHARD_H

#include "dataplane/dataplane.h"

/* Returns the shard that stores 'partition'. The caller must be an RCU reader: see
 * dataplane_reader_register().
 */
const struct shard *dataplane_shard(const struct dataplane *dataplane, uint32_t partition);

/* Bytes of item memory that all shards use now. Any thread. */
uint64_t dataplane_memory_used(const struct dataplane *dataplane);

#endif
