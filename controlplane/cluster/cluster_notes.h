/* SPDX-License-Identifier: BSD-3-Clause */
/* Carries the notes that the keepers of two nodes exchange, and wakes this node's keeper. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_NOTES_H
#define CONTROLPLANE_CLUSTER_CLUSTER_NOTES_H

#include "controlplane/cluster/cluster.h"
#include "controlplane/membership/note_message.h"

struct cluster_listener {
	void *context;
	/* Notes of member 'id'; NULL: its process has ended, or the table has changed. Must not call the cluster, except to look. */
	void (*heard)(void *context, uint64_t id, const struct note_packet *packet);
};

void cluster_listen(struct cluster *cluster, struct cluster_listener listener);

/* Sends notes to a member. They may get lost. */
void cluster_tell_notes(struct cluster *cluster, uint64_t id, const struct note_packet *packet);

/* Has the keeper look at once. */
void cluster_wake_listener(const struct cluster *cluster);

void cluster_tell_listener(const struct cluster *cluster, uint64_t id,
			   const struct note_packet *packet);

#endif
