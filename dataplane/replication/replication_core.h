/* SPDX-License-Identifier: BSD-3-Clause */
/* Sets up a worker's replication, runs its share of each turn, and executes the control plane's
 * commands about copies. A command never blocks the worker.
 *
 * Thread safety: the worker calls these, unless a function names another thread.
 */
#ifndef DATAPLANE_REPLICATION_REPLICATION_CORE_H
#define DATAPLANE_REPLICATION_REPLICATION_CORE_H

#include "dataplane/replication/replication_state.h"

/* Creates the worker's replication state, unless it exists. The control thread calls this before
 * the first command about copies. Returns 0 or -ENOMEM.
 */
int replication_core_prepare(struct core *core, const struct copy_settings *settings,
			     bool has_backups);
/* Frees the state when its core is destroyed. Accepts NULL. */
void replication_core_destroy(struct replication *replication);
/* Returns the most memory that a core takes for copies and moves, beside its pool of blocks and
 * what replication_stream_supply.h borrows. Pure.
 */
uint64_t replication_core_bytes_max(uint32_t payload_size);
/* Allocates streams and blocks that the worker has asked for, on the housekeeping thread. Returns
 * whether it has made any.
 */
bool replication_core_housekeeping(struct core *core);

/* Ends a turn: applies incoming COPYs, and puts outgoing ones and released replies into core->tx.
 * Returns true if core->tx is full; the caller then transmits, and calls again.
 */
bool replication_core_turn(struct core *core);

/* Runs one slice of a command about copies. Returns false if it needs another. */
bool replication_core_command(struct core *core, struct partition *partition,
			      struct partition_command *command);

/* Returns whether a batch of imported items may be stored in the partition. A new backup is refused
 * if it would use the memory reserve of shard_copy.h.
 */
bool replication_core_may_apply(const struct core *core, const struct partition *partition);
/* Returns whether a batch of an incoming copy must wait for its owner to evict. A full cache evicts
 * only from partitions that it owns, so a fast copy would otherwise push out their items.
 */
bool replication_core_awaits_eviction(const struct core *core, const struct partition *partition,
				      struct partition_command *command);
/* Returns whether the worker sends or takes a copy that is not whole yet. */
bool replication_core_is_syncing(const struct core *core);

/* Ends the incoming copy when this node becomes the partition's owner. Returns the last owner's
 * item clock, or 0 if there was no copy.
 */
uint64_t replication_core_end_taking(struct core *core, uint32_t partition);
/* Ends the incoming copy of a dropped partition, and forgets its answers and queried writes. */
void replication_core_drop(struct core *core, uint32_t partition);

#endif
