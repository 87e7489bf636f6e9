/* SPDX-License-Identifier: BSD-3-Clause */
/* Makes and frees the memory of a worker's streams, and keeps it within the node's limit.
 *
 * Thread safety: the housekeeping thread runs this.
 */
#ifndef DATAPLANE_REPLICATION_REPLICATION_STREAM_SUPPLY_H
#define DATAPLANE_REPLICATION_REPLICATION_STREAM_SUPPLY_H

#include "dataplane/replication/replication_state.h"

/* Memory is reserved for so many streams from a worker. Further streams from a worker borrow their
 * memory from that of the items, as the index does. So do streams to it beyond COPY_SOURCES_SPARE.
 *
 * No stream is refused, because it may be the one that keeps a backup or relieves a full node. If
 * the items have no free slab at that moment, they give up the next ones that become free.
 */
#define STREAM_SUPPLY_RESERVED 9u

/* Returns the bytes of one stream and its queue of held replies, without borrowed blocks. Pure. */
uint64_t stream_supply_stream_bytes(uint32_t payload_size);

/* Frees a retired stream, makes a wanted one, and borrows or repays their memory. Returns whether
 * it has made one (housekeeper).
 */
bool stream_supply_housekeeping(const struct core *core);

#endif
