/* SPDX-License-Identifier: BSD-3-Clause */
/* Carries the notes that the keepers of two nodes exchange, and wakes this node's keeper. */
#ifndef CONTROLPLANE_CLUSTER_CLUSTER_NOTES_H
#define CONTROLPLANE_CLUSTER_CLUSTER_NOTES_H

#include "controlplane/cluster/cluster.h"
#include "controlplane/membership/note_message.h"

struct cluster_listener {
	void *context;
	/* Is called with the notes that member 'id' has sent. If 'packet' is NULL, that member's process has ended, or, if 'id'
	 * is 0, the listener is only woken, as after a change of the table. The function may read the cluster, but must not
	 * change it.
	 */
	void (*heard)(void *context, uint64_t id, const struct note_packet *packet);
};

/* Registers the listener. There is only one, so this replaces an earlier one. */
void cluster_listen(struct cluster *cluster, struct cluster_listener listener);

/* Sends notes to a member. They may get lost. */
void cluster_tell_notes(struct cluster *cluster, uint64_t id, const struct note_packet *packet);

/* Calls the listener without notes, so that the keeper looks at the table and the lease at once. */
void cluster_wake_listener(const struct cluster *cluster);

/* Calls the listener's heard() with these arguments, if a listener is registered. */
void cluster_tell_listener(const struct cluster *cluster, uint64_t id,
			   const struct note_packet *packet);

#endif
