/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps the items of a copy that was left out, as a last resort, until the partition has all its
 * copies again.
 *
 * For example, the link between a and b breaks, and a goes on alone. If a then dies, b still has
 * every write up to the cut. b offers that old copy as it offers its snapshot (offers.h), and takes
 * the partition with it if no member has anything newer. The loss of later writes is reported.
 *
 * The partition's role is KEEPER_IDLE meanwhile, and nothing changes its items. A node has room for
 * one copy of a partition, so the old one also goes when a new one begins here. A cache keeps none,
 * because it must not bring old values back.
 */
#ifndef CONTROLPLANE_MIGRATION_COPIES_OLD_COPY_H
#define CONTROLPLANE_MIGRATION_COPIES_OLD_COPY_H

#include <stdbool.h>
#include <stdint.h>

struct keeper;
struct replica;

/* Ends a copy that the table does without. Its items stay if they may be the last resort. */
void old_copy_retire(struct keeper *keeper, struct replica *replica);

/* Drops the old copy of an idle partition, or claims the partition with it, if either is due.
 * Returns whether it has done one of these.
 */
bool old_copy_step(struct keeper *keeper, struct replica *replica);

/* Whether an old copy has made way for a new one from that owner, which does not arrive. The other
 * old copies then stay until it does.
 */
bool old_copy_went_in_vain(const struct keeper *keeper, uint64_t owner);

/* Tells recovery/ what this node has. The keeper calls it after the partition's steps. */
void old_copy_offer(const struct keeper *keeper, const struct replica *replica);

#endif
