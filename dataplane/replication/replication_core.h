/* SPDX-License-Identifier: BSD-3-Clause */
/* A worker's replication as a whole: its life, its turn, and the control plane's commands. */
#ifndef DATAPLANE_REPLICATION_REPLICATION_CORE_H
#define DATAPLANE_REPLICATION_REPLICATION_CORE_H

#include "dataplane/replication/replication_state.h"

/* Gives a core what it needs for copies, unless it has it: before the first command about them (the control thread). 0 or -ENOMEM. */
int replication_core_prepare(struct core *core, const struct copy_settings *settings,
			     bool has_backups);
/* With the core. Accepts NULL. */
void replication_core_destroy(struct replication *replication);
/* The most that a core takes for copies and moves, beside its pool of blocks and what replication_stream_supply.h borrows. Pure. */
uint64_t replication_core_bytes_max(uint32_t payload_size);
/* Makes memory that the worker waits for. Returns whether it did anything (housekeeper). */
bool replication_core_housekeeping(struct core *core);

/* The end of a turn: does what has arrived, sends what was written, lets replies go, all into core->tx. True: there is more, but no room for it;
 * transmit, and call it again.
 */
bool replication_core_turn(struct core *core);

/* One slice of a command about copies. False: it is not over. */
bool replication_core_command(struct core *core, struct partition *partition,
			      struct partition_command *command);

/* Whether the import may take a batch: a new backup does not get the reserve of shard_copy.h. */
bool replication_core_may_apply(const struct core *core, const struct partition *partition);
/* Whether a PARTITION_APPLY has to wait. A full cache can evict only from the partitions that it owns. If a new copy arrived faster than its
 * owner evicts, those partitions would pay for all of it, also with items that are in use.
 */
bool replication_core_awaits_eviction(const struct core *core, const struct partition *partition,
				      struct partition_command *command);
/* Whether the worker sends or takes a copy that is not whole yet. */
bool replication_core_is_syncing(const struct core *core);

/* The partition is finalized: it takes no copy any more. Returns its owner's clock, 0 = it took none. */
uint64_t replication_core_end_taking(struct core *core, uint32_t partition);
/* The same when it is dropped. */
void replication_core_drop(struct core *core, uint32_t partition);

#endif
