/* SPDX-License-Identifier: BSD-3-Clause */
/* The moves and new backups of this node: what operators and the plan ask of them, and see of them. move/, copies/ and sync/ do the work. */
#ifndef CONTROLPLANE_MIGRATION_MIGRATOR_H
#define CONTROLPLANE_MIGRATION_MIGRATOR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "controlplane/membership/node.h"
#include "controlplane/migration/handover_time.h"
#include "controlplane/migration/sync/migration.h"
#include "controlplane/util/refusal.h"
#include "dataplane/core/counter_table.h"

#define MIGRATOR_ERROR_SIZE REFUSAL_TEXT_SIZE

/* Thread safety: none; the control thread owns it. */
struct migrator;

/* --- What the operator, or the plan, wants. 0, or -errno and a sentence in 'error' (MIGRATOR_ERROR_SIZE bytes): what is
 * wrong and what to do. Nothing changed then. ---
 */

/* This node starts to take 'partition' from its owner. -ENOENT: no such partition, or no owner; -EALREADY: it is this node's;
 * -EBUSY: it is being migrated; -ENOSPC: too many at once; -EHOSTDOWN: the owner is not alive.
 */
int migrator_import(struct migrator *migrator, uint32_t partition, char *error);

/* Works like migrator_import(), for an operator's order. The plan does not undo such a move. */
int migrator_import_by_hand(struct migrator *migrator, uint32_t partition, char *error);

/* Ends the job that works on 'partition', unless it is decided. -ENOENT: there is none here; -EALREADY: too late. */
int migrator_cancel(struct migrator *migrator, uint32_t partition, char *error);

/* Ends this node's import of 'partition' as a failure if its source has just taken it back. Returns whether it has. */
bool migrator_end_taken_back(struct migrator *migrator, uint32_t partition);

/* Ends a job whose other end is dead by taking the partition with the data that is here. -ENOENT; -EBUSY: the other end is
 * thought alive.
 */
int migrator_claim(struct migrator *migrator, uint32_t partition, char *error);

/* Each partition that leaves this node is copied with so many bytes per second at most, from now on until the node ends; new writes come on
 * top. 0 = no limit; at most TOKEN_BUCKET_RATE_MAX.
 */
void migrator_set_rate(struct migrator *migrator, uint64_t bytes_per_s);
/* Limits the sum of all copies that this node sends in the same way, and of all that it receives. */
void migrator_set_total_rate(struct migrator *migrator, uint64_t bytes_per_s);

/* --- What is known --- */

/* Fills up to 'view_max' views, ascending by partition; returns how many. */
uint32_t migrator_list(const struct migrator *migrator, struct migration_view *views,
		       uint32_t view_max);

/* Jobs that ended, the latest first. */
struct migration_past {
	uint32_t partition;
	bool is_source;
	uint64_t job;
	uint64_t peer;
	bool is_ok; /* the partition changed its owner */
	enum migration_reason reason;
	uint64_t items;
	uint64_t bytes;
	uint64_t took_ms;
	uint64_t ended_ms; /* ago */
};
#define MIGRATOR_PAST_MAX 64u
uint32_t migrator_past(const struct migrator *migrator, struct migration_past *past,
		       uint32_t past_max);

/* Whether a move waits for the operator, because its other node has ended and no backup can decide it. */
bool migrator_has_move_in_doubt(const struct migrator *migrator);

/* Whether a claim would take a copy whose source may have acknowledged later writes. */
bool migrator_has_unfenced_copy(const struct migrator *migrator, uint32_t partition);

/* Returns what this node has in the copies that the table names. */
struct handover_load migrator_held(const struct migrator *migrator);

/* Adds up how far the copies are that this node is receiving, in thousandths of a copy. */
uint32_t migrator_arriving_permille(const struct migrator *migrator);

/* About how long this node would need to hand over its partitions and replicas; 0: it holds none. */
uint64_t migrator_handover_ms(const struct migrator *migrator, enum handover_guess guess);

/* For /metrics and /v1/counters. */
extern const struct counter_table migrator_counter_table;

/* Fills the values of the table's rows; any time. 'migrator' is a struct migrator. */
void migrator_counters(const void *migrator, uint64_t *values);

#endif
