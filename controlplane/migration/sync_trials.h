/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds the members with which full syncs stand still, by trials on the channels that they use.
 *
 * A trial is a frame of several TCP segments, which the other node answers with one of the same
 * size. None is sent while all full syncs advance. A channel that is slow, but still brings batches
 * or their ACKs, does not stall.
 *
 * For example, a full sync from a to c waits, so a tries c in vain, and announces that. b reads it,
 * and tries c too. Each also tries the other, and then blames c (health/sickness.h). The trials go
 * on until c answers one, because a member that is left out gets no full syncs.
 *
 * Thread safety: the control thread calls these.
 */
#ifndef CONTROLPLANE_MIGRATION_SYNC_TRIALS_H
#define CONTROLPLANE_MIGRATION_SYNC_TRIALS_H

#include "controlplane/cluster/contract.h"
#include "controlplane/migration/sync/full_sync.h"

/* This outlasts the member's process, so that a restart is no proof of a repair. */
struct sync_trial {
	uint64_t id;
	/* The open trial has waited for so many rounds without any progress. It is 0 without one. */
	uint32_t round_count;
	/* The member has sent a batch or its ACK in this round. */
	bool has_advanced;
	enum peer_symptom symptom;
};

/* The owner fills in the first two fields, and the rest is zero. */
struct sync_trials {
	const struct cluster *cluster;
	const struct full_syncs *syncs;
	uint64_t round_at_ms;
	/* Some member has answered in this round. */
	bool has_answer;
	/* These are in the order of the members. */
	struct sync_trial members[NODE_COUNT_MAX];
};

/* Judges and sends trials, if the next round is due. There is one each second. */
void sync_trials_run(struct sync_trials *trials);

/* Sees each intact frame first. Returns true if it was a trial or its answer. */
bool sync_trials_take(struct sync_trials *trials, uint64_t sender, const struct sync_frame *frame);

/* Returns PEER_SOUND, PEER_STALLS or PEER_STALLS_ALONE for the member at that index. */
enum peer_symptom sync_trials_symptom(const struct sync_trials *trials, uint32_t index);

#endif
