/* SPDX-License-Identifier: BSD-3-Clause */
/* Creates a node's cluster, and gives it the time and what comes over the bus. The daemon and the simulator both call these functions. */
#ifndef CONTROLPLANE_DAEMON_CLUSTER_DISPATCH_H
#define CONTROLPLANE_DAEMON_CLUSTER_DISPATCH_H

#include "controlplane/bus/bus_close.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/membership/gossip_message.h"

/* Publishes routes by which nobody owns anything. 0, -ENOMEM or -EINVAL. */
int cluster_create(struct cluster **cluster, const struct cluster_options *options);

/* Accepts NULL. */
void cluster_destroy(struct cluster *cluster);

/* Does what is due. When much is, some of it stays due: others have their turn first. */
void cluster_turn(struct cluster *cluster);

/* When cluster_turn() is to be called at the latest; CLUSTER_TICK_MS from now at most. */
uint64_t cluster_due_ms(const struct cluster *cluster);

void cluster_table_saved(struct cluster *cluster, enum cluster_save outcome);

/* An authentic datagram; 'bytes' live as long as the call. */
void cluster_take_datagram(struct cluster *cluster, const struct node_address *from,
			   const uint8_t *bytes, size_t size);

/* The other side's state. Returns true when it asks for an answer, of '*scope'. */
bool cluster_take_state(struct cluster *cluster, const uint8_t *bytes, size_t size,
			enum gossip_scope *scope);

/* An exchange with 'to' that the cluster wanted is over: 'close' tells why it failed, NULL = its answer was taken, by the call
 * of cluster_take_state() right before. Not to be called by host->exchange().
 */
void cluster_exchanged(struct cluster *cluster, const struct node_address *to,
		       const struct cluster_exchange_purpose *purpose,
		       const struct bus_close *close);

#endif
