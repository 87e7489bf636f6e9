/* SPDX-License-Identifier: BSD-3-Clause */
/* Decides whether the cluster waits for a stopped member, instead of replacing its copies.
 *
 * A wait begins when one member is told to stop while all others are well. That member hands each
 * partition to a replica, and ends. The wait is over after cluster.away_ms. It ends earlier when
 * the member is removed or leaves for good, when an operator asks for a rebalance, and when any
 * other member that keeps data stops, joins, restarts or is in trouble. It is never taken up again.
 *
 * By default, a store with two copies waits only for a member whose copies do not fit elsewhere.
 * That member knows their sizes best, so it finds that out when it is told to stop, and announces
 * NODE_TRAIT_COPIES_DO_NOT_FIT together with its stop.
 *
 * Each node decides on a wait for itself from gossip, so it needs no leader. Nodes may disagree.
 * One that does not wait only makes copies that the others would have saved.
 */
#ifndef CONTROLPLANE_PLACEMENT_ABSENCE_H
#define CONTROLPLANE_PLACEMENT_ABSENCE_H

#include <stdbool.h>
#include <stdint.h>

struct cluster;

/* A node that has started gets this long to become ready for the copies whose home it is. */
#define PLACEMENT_ARRIVAL_MS 10000u

/* Returns for how long this cluster awaits a stopped member whose copies would fit elsewhere, or 0. */
uint32_t placement_away_ms(const struct cluster *cluster);

/* Begins and ends the wait. The replica manager calls this before it judges any copy. */
void placement_watch_absence(struct cluster *cluster);

/* Returns the id of the awaited member, or 0. A member that has started again is still awaited for
 * PLACEMENT_ARRIVAL_MS.
 */
uint64_t placement_awaited(const struct cluster *cluster);

/* Returns how much of the wait is left. */
uint64_t placement_wait_left_ms(const struct cluster *cluster);

#endif
