/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds the members with which full syncs stand still, by trials on pipes like theirs.
 *
 * A trial is a pipe that carries a frame of several TCP segments in each direction. None is opened
 * while all full syncs advance. A member that is slow, but still answers a full sync, does not stall.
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

/* The ticket of a trial names this copy. The numbers of real ones are odd. */
#define SYNC_TRIAL_COPY 2u

/* This outlasts the member's process, so that a restart is no proof of a repair. */
struct sync_trial {
	uint64_t id;
	/* The open trial has waited for so many rounds without any progress. It is 0 without one. */
	uint32_t round_count;
	/* A full sync to the member has advanced in this round, or has waited in vain. */
	bool has_advanced;
	bool has_overdue_sync;
	enum peer_symptom symptom;
	/* sync_trials_ask() gives this result until that time. */
	enum trial_result result;
	uint64_t result_until_ms;
};

/* The owner fills in the first two fields, and the rest is zero. */
struct sync_trials {
	const struct cluster *cluster;
	const struct full_syncs *syncs;
	/* This lists the pipes of this node's trials, and of those that it answers. */
	struct trial_pipe *pipes;
	uint64_t round_at_ms;
	/* Some member has answered in this round. */
	bool has_answer;
	/* These are in the order of the members. */
	struct sync_trial members[NODE_COUNT_MAX];
};

/* Judges and sends trials, if the next round is due. There is one each second. */
void sync_trials_run(struct sync_trials *trials);

/* Returns whether a trial with the member has passed just now, and opens one if that is not known. */
enum trial_result sync_trials_ask(struct sync_trials *trials, uint64_t node);

/* Returns a pipe that answers the sender's trial, or NULL. */
struct pipe *sync_trials_accept(struct sync_trials *trials, uint64_t sender,
				const struct pipe_ticket *ticket);

/* No host has any of the pipes. */
void sync_trials_fini(struct sync_trials *trials);

/* Returns PEER_SOUND, PEER_STALLS or PEER_STALLS_ALONE for the member at that index. */
enum peer_symptom sync_trials_symptom(const struct sync_trials *trials, uint32_t index);

#endif
