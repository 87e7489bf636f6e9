/* SPDX-License-Identifier: BSD-3-Clause */
/* Sends the replica manager's notes in gossip's datagrams, and passes received notes to the
 * listener that the replica manager has registered.
 */
#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/cluster_moves.h"
#include "controlplane/cluster/cluster_state.h"
#include "controlplane/membership/note_message.h"

void cluster_listen(struct cluster *cluster, struct cluster_listener listener)
{
	cluster->listener = listener;
}

void cluster_tell_listener(const struct cluster *cluster, uint64_t id,
			   const struct note_packet *packet)
{
	const struct cluster_listener *listener = &cluster->listener;

	if (listener->heard)
		listener->heard(listener->context, id, packet);
}

void cluster_wake_listener(const struct cluster *cluster)
{
	cluster_tell_listener(cluster, 0, NULL);
}

void cluster_tell_notes(struct cluster *cluster, uint64_t id, const struct note_packet *packet)
{
	cluster_step(cluster, &(struct gossip_event){
				      .kind = GOSSIP_TELL_NOTES, .id = id, .notes = packet });
}
