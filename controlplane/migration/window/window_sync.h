/* SPDX-License-Identifier: BSD-3-Clause */
/* Carries a full sync to or from a member of release 0.4.0, on the control thread.
 *
 * This folder serves only such members, and the next release can delete it whole.
 *
 *      source                                      target
 *      scans the next slots    BATCH n ----------> a worker applies it
 *      a window is under way   <---------- ACK n   all up to n is applied
 *
 * Batches are taken in order. All syncs between two nodes share a reliable channel, so batches are
 * sent again only when that may have lost frames, and never because an ACK is late: a repetition
 * would lengthen the queue that delays it.
 */
#ifndef CONTROLPLANE_MIGRATION_WINDOW_WINDOW_SYNC_H
#define CONTROLPLANE_MIGRATION_WINDOW_WINDOW_SYNC_H

#include "controlplane/migration/sync/full_sync.h"
#include "controlplane/migration/window/batch_buffer.h"
#include "controlplane/migration/window/batch_scan.h"

/* The 'attempt' of its frames, whose 'job' is the number of the copy. */
#define FULL_SYNC_ATTEMPT UINT32_MAX

extern const struct sync_carrier window_carrier;

/* Returns false if the frame was damaged, so that the channel has to end. */
bool full_syncs_take_frame(struct full_syncs *all, uint64_t sender, const uint8_t *bytes,
			   size_t size);
/* A batch with FULL_SYNC_ATTEMPT. */
void full_syncs_take_batch(struct full_syncs *all, uint64_t sender, const struct sync_batch *batch);
void full_syncs_take_ack(struct full_syncs *all, uint64_t sender, const struct sync_ack *ack);

/* What was sent to the node may be lost. Sources repeat their open batches, and targets their last ACK. */
void full_syncs_connected(struct full_syncs *all, uint64_t node);
/* options->bytes_per_s has changed. */
void full_syncs_follow_rate(struct full_syncs *all);

#endif
